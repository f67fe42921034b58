/**
 * Lets a release write small state directories for a made-up table: one of a finished run, with its predictions; those of
 * a stopped run of two members; and one of a stopped private run, with its ledger.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Medoid, onLoopback, setFlags } from '../../test/harness/medoid-process.ts'
import { recordedIn } from '../../test/releases/releases.ts'
import { recordingEnvironment, storeRecording } from './store-recording.ts'

const local = [...onLoopback, '--threads', '1', '--dataset', 'table.csv']
export const tableSettings = ['task.data=own', 'data.kind=table', 'data.target=outcome']
export const facts = `data: {kind: table, target: outcome, group: patient, classes: [ill, well],
  scales: {age: [50, 20], dose: [1, 0.5]}, levels: {ward: [a, b, c]}}\n`

export function tableText(): string {
  const rows = Array.from({ length: 600 }, (_, i) => {
    const [age, dose] = [20 + ((i * 37) % 61), ((i * 53) % 200) / 100]
    return [`p${i >> 1}`, age, dose, 'abc'[i % 3], age + 10 * dose > 70 ? 'ill' : 'well'].join(',')
  })
  return `${['patient,age,dose,ward,outcome', ...rows].join('\n')}\n`
}

/** @param cli the release's bin/medoid.js */
export async function recordState(cli: string, stored: string): Promise<void> {
  const cwd = recordedIn
  mkdirSync(cwd)
  const env = recordingEnvironment()
  const medoid = (...words: string[]) => execFileSync(process.execPath, [cli, ...words], { cwd, env })
  const set = (...settings: string[]) => setFlags(['f=0', ...settings])

  /** Starts a peer for each directory, and stops them once all have saved a model. */
  async function runAndStop(swarm: string, [first = '', ...others]: string[]): Promise<void> {
    const up = (...words: string[]) => new Medoid(['up', ...words, ...local], { cli, cwd, env })
    const founder = up('--swarm', swarm, '--data', first)
    const peers = [founder]
    try {
      for (const data of others) peers.push(up(...(await founder.invitation()), '--data', data))
      while (![first, ...others].every((data) => existsSync(join(cwd, data, 'model.safetensors')))) {
        if (peers.some(({ hasEnded }) => hasEnded))
          throw new Error(`a peer ended too early:\n${founder.output}`)
        await setTimeout(10)
      }
    } finally {
      for (const peer of peers) peer.kill('SIGINT')
      for (const peer of peers) await peer.ended()
    }
  }

  try {
    writeFileSync(join(cwd, 'table.csv'), tableText())
    writeFileSync(join(cwd, 'facts.yaml'), facts)
    const grouped = [...tableSettings, 'data.group=patient', 'model=table:hidden=8']
    medoid('init', 'finished.yaml', '--data', 'finished', ...set(...grouped, 'n=1', 'training.steps=20'))
    medoid('up', '--swarm', 'finished.yaml', '--data', 'finished', ...local)
    writeFileSync(join(cwd, 'predictions.csv'), medoid('predict', 'finished', 'table.csv'))

    const long = ['training.steps=40', 'saveEverySteps=2']
    medoid('init', 'swarm.yaml', '--data', 'stopped/1', ...set(...grouped, ...long, 'n=2'))
    await runAndStop('swarm.yaml', ['stopped/1', 'stopped/2'])

    const privately = ['--private', '--records', '300', '--facts', 'facts.yaml']
    medoid('init', 'private.yaml', '--data', 'private', ...privately, ...set(...long, 'n=1'))
    await runAndStop('private.yaml', ['private'])

    storeRecording(stored)
  } finally {
    rmSync(cwd, { recursive: true })
  }
}
