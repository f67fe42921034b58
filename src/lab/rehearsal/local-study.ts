/** The processes of a rehearsed study: a real `medoid study up` for each site, on the loopback interface. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { studyPaths } from '../../study/study-directory.ts'
import { commandError } from '../../util/command-errors.ts'
import { childOptions, siblingModule } from '../../util/module-file.ts'
import { shareGpus } from '../rehearsal/gpu-sharing.ts'
import { freePort, sharedEnvironment, stopMembers } from '../rehearsal/member-process.ts'

export interface LocalSite {
  readonly name: string
  /** The study's directory at this site, with its key. */
  readonly data: string
  /** The arguments of `medoid study up`, apart from those for the directory and the network. */
  readonly options: readonly string[]
  /** The data sets of all sites. */
  readonly datasets: readonly string[]
}

const datasetsVariable = 'MEDOID_REHEARSAL_DATASETS'

/** In a rehearsal, the other sites' data sets may lie in the folder of the code. They must not make the codes differ. */
export function rehearsedDatasets(): string[] {
  return JSON.parse(process.env[datasetsVariable] ?? '[]')
}

const pollMs = 250
/** How long a supervisor may take to end its run, once it is asked to stop. */
const supervisorGraceMs = 45_000

export class LocalStudy implements AsyncDisposable {
  readonly #processes: { readonly child: ChildProcess; readonly ended: Promise<number | string> }[] = []
  /** Aborts when a supervisor ends, which it does only after an error or when it is stopped. */
  readonly #failed = new AbortController()
  readonly #signal: AbortSignal

  constructor(interrupt: AbortSignal) {
    this.#signal = AbortSignal.any([interrupt, this.#failed.signal])
  }

  /** Resolves once all sites have accepted the study. The first is the founder. @throws COMMAND_PEER_FAILED */
  async start(sites: readonly LocalSite[], threads: number): Promise<void> {
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
    const gpuVariablesOf = shareGpus(sites.length)
    for (const [i, site] of sites.entries()) {
      const network =
        i === 0 ? ['--listen', address] : ['--join', address, '--listen', '/ip4/127.0.0.1/tcp/0']
      this.#spawn(site, network, {
        ...(await sharedEnvironment(threads)),
        ...gpuVariablesOf(i + 1),
        MEDOID_REHEARSAL: '1',
        MEDOID_REHEARSAL_MEMBERS: `${sites.length}`,
        [datasetsVariable]: JSON.stringify(site.datasets),
        MEDOID_MEMBER: `${i + 1}`,
        MEDOID_NAME: site.name,
        // Nothing leaves this machine, so the real ledgers are neither read nor charged.
        MEDOID_LEDGERS: join(site.data, 'ledgers'),
      })
      await this.until(async () => existsSync(studyPaths(site.data).status))
    }
  }

  /** @throws COMMAND_PEER_FAILED as soon as a supervisor ends */
  async until(isReached: () => Promise<boolean>): Promise<void> {
    while (!(await isReached())) {
      await sleep(pollMs)
      this.#signal.throwIfAborted()
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return stopMembers(this.#processes, supervisorGraceMs)
  }

  #spawn({ name, data, options }: LocalSite, network: readonly string[], env: NodeJS.ProcessEnv): void {
    const cli = fileURLToPath(siblingModule(import.meta.url, '../../cli'))
    const words = ['study', 'up', ...options, ...network, '--data', data, '--log', 'json']
    // If the rehearsal is killed, the supervisor sees its IPC channel close, and ends too.
    const child = spawn(process.execPath, [...childOptions(), cli, ...words], {
      env,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    let error = ''
    if (child.stderr !== null)
      createInterface(child.stderr).on('line', (line) => {
        // The log is JSON, and the site's directory keeps it. A final error is plain text.
        if (!line.startsWith('{')) error += `${line}\n`
      })
    const ended = once(child, 'close').then(([code, signal]) => {
      const reason = error.trim() || `Its supervisor ended with ${signal ?? `exit code ${code}`}.`
      this.#failed.abort(commandError({ code: 'COMMAND_PEER_FAILED', peer: name, reason }))
      return (code ?? signal) as number | string
    })
    this.#processes.push({ child, ended })
  }
}
