/** Lets a release write the directories of a study of two sites, with a finished run and a queued one. */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Medoid, setFlags } from '../../test/harness/medoid-process.ts'
import { recordedIn } from '../../test/releases/releases.ts'
import { startStudySites, studySites } from '../../test/releases/study-sites.ts'
import { recordingEnvironment, storeRecording } from './store-recording.ts'

/** @param cli the release's bin/medoid.js */
export async function recordStudy(cli: string, stored: string): Promise<void> {
  const [cwd, env] = [recordedIn, recordingEnvironment()]
  const [founder, member] = studySites
  const medoid = (...words: string[]) => new Medoid(words, { cli, cwd, env }).succeeds()

  function hasFinished(site: string): boolean {
    const path = join(cwd, site, 'runs/001/run.json')
    return existsSync(path) && JSON.parse(readFileSync(path, 'utf8')).state === 'finished'
  }

  async function finishFirstRun(): Promise<void> {
    await using sites = await startStudySites({ cli, cwd, env })
    await medoid('study', 'add', '--data', founder)
    while (!studySites.every(hasFinished)) {
      sites.assertRunning()
      await setTimeout(100)
    }
  }

  mkdirSync(cwd)
  try {
    cpSync(new URL('../../test/unit/study/config-script.mjs', import.meta.url), join(cwd, 'code/train.mjs'))
    const { peer } = JSON.parse(await medoid('key', '--data', member, '--json'))
    const settings = setFlags(['f=0', 'training.steps=3', 'config={step: 1}'])
    const study = ['--study', '--admit', peer, '--vary', 'config.step=[1, 2]']
    await medoid('init', 'study.yaml', '--data', founder, ...study, ...settings)
    await finishFirstRun()
    await medoid('study', 'add', '--data', founder, '--from', '1', '--set', 'config.step=2')

    storeRecording(join(stored, 'study'))
  } finally {
    rmSync(cwd, { recursive: true })
  }
}
