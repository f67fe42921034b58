/** `medoid up` without its daemon, on copies of stored directories. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import type { TestContext } from 'node:test'
import { type UpFlags, up } from '../../../../src/cli/swarm/up.ts'
import type { DaemonOptions } from '../../../../src/daemon/start/options.ts'

/** What the command line gives for `medoid up` alone. */
export const noFlags: UpFlags = {
  ...{ listen: [], announce: [], colluders: [], outsideProof: false },
  ...{ backend: 'auto', json: false, log: 'text', logLevel: 'warn' },
}

export async function temporaryFolder(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-state-'))
  t.after(() => rm(folder, { recursive: true }))
  return folder
}

/** Returns the options with which `up` would start the daemon, and its warnings until then. */
export async function dryUp(flags: Partial<UpFlags>): Promise<DaemonOptions & { readonly warnings: string }> {
  const output = new PassThrough()
  const reached = new Error('the daemon would start')
  const started = Promise.withResolvers<DaemonOptions>()
  const daemon = (options: DaemonOptions) => {
    started.resolve(options)
    return Promise.reject(reached)
  }
  const context = { stdout: output, stderr: output, signal: new AbortController().signal, daemon }
  await up({ ...noFlags, ...flags }, context).catch((error) => error === reached || Promise.reject(error))
  return { ...(await started.promise), warnings: `${output.read() ?? ''}` }
}
