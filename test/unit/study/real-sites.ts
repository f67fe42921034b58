/** The sites of a study as real processes on loopback. Site 0 is the founder, and the others are dial-only. */
import { once } from 'node:events'
import { cp } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { makeStateDirectory } from '../../../src/daemon/state/state-directory.ts'
import { createIdentity } from '../../../src/peer/identity.ts'
import { hasEnded, readStudyRuns, type StudyRun } from '../../../src/study/history.ts'
import { Medoid, type ProcessOptions, setFlags } from '../../harness/medoid-process.ts'

/** @param initOptions further options of `medoid init` */
export async function realSites(
  root: string,
  count: number,
  initOptions: readonly string[],
  options: ProcessOptions = {},
) {
  const env = { ...process.env, MEDOID_LEDGERS: 'ledgers' }
  const data = (site: number) => join(root, `site-${site}`)
  const medoid = (site: number, ...words: string[]) =>
    new Medoid([...words, '--data', `site-${site}`], { cwd: root, env, ...options })
  await cp(new URL('config-script.mjs', import.meta.url), join(root, 'code', 'train.mjs'))
  const peers = []
  for (let site = 0; site < count; site++) {
    await makeStateDirectory(data(site))
    peers.push((await createIdentity(keyPath(data(site)))).peer)
  }
  const names = peers.map((peer, site) => `membership.names.${peer}=site${site}`)
  const settings = setFlags(['f=0', 'training.steps=3', 'config={step: 1, mode: plain}', ...names])
  await medoid(
    0,
    'init',
    'study.yaml',
    '--study',
    '--admit',
    peers.slice(1).join(),
    ...settings,
    ...initOptions,
  ).succeeds()
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
  const started: Medoid[] = []
  return {
    data,
    medoid,
    async up(site: number, ...more: string[]): Promise<Medoid> {
      const network = site === 0 ? ['--listen', address] : ['--join', address, '--dial-only']
      const script = ['--code', 'code', '--trainer', `'${process.execPath}' train.mjs`, '--threads', '1']
      const supervisor = medoid(site, 'study', 'up', 'study.yaml', ...script, ...network, ...more)
      started.push(supervisor)
      await supervisor.says(/^code /m)
      return supervisor
    },
    async endOf(site: number, number: number, signal?: AbortSignal): Promise<StudyRun> {
      for (;;) {
        const [run] = await readStudyRuns(data(site), number - 1)
        if (run?.number === number && hasEnded(run.state)) return run
        await sleep(500, undefined, { signal })
      }
    },
    async [Symbol.asyncDispose]() {
      for (const supervisor of started) supervisor.kill('SIGTERM')
      for (const supervisor of started) await supervisor.ended()
    },
  }
}

export async function freePort(): Promise<number> {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}
