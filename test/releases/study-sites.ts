/** Runs the sites of a release's stored study: when the release records it, and when a test continues it. */
import assert from 'node:assert/strict'
import { Medoid, type ProcessOptions } from '../harness/medoid-process.ts'
import { freePort } from '../unit/study/real-sites.ts'

/** The directories of the sites. */
export const studySites = ['founder', 'member'] as const

/** Starts `medoid study up` for each site. Disposing of the result stops them. */
export async function startStudySites(options: ProcessOptions) {
  const script = ['--code', 'code', '--trainer', 'node train.mjs', '--threads', '1']
  const up = (data: string, ...network: string[]) =>
    new Medoid(['study', 'up', 'study.yaml', '--data', data, ...script, ...network], options)
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
  const [founder, member] = studySites
  const supervisors = [up(founder, '--listen', address), up(member, '--join', address, '--dial-only')]
  for (const supervisor of supervisors) await supervisor.says(/^code /m)
  return {
    assertRunning(): void {
      for (const { hasEnded, errors } of supervisors) assert.ok(!hasEnded, errors)
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const supervisor of supervisors) supervisor.kill('SIGTERM')
      for (const supervisor of supervisors) await supervisor.ended()
    },
  }
}
