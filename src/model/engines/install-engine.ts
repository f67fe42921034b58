/** Downloads an engine. A failed download changes nothing, because the engine gets its place only when it is whole. */
import { existsSync } from 'node:fs'
import { chmod, cp, mkdir, realpath, rename } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { noDebugger } from '../../util/module-file.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'
import {
  type AddedEngine,
  addedEngines,
  cudaProviderOf,
  engineDirectory,
  ownPackage,
  versionOf,
} from './added-engines.ts'
import { type CudaDigests, checkDownload, cudaDigests } from './cuda-digest.ts'
import { engineError } from './errors.ts'
import { addTensorflow, tensorflowLibraries } from './install-tensorflow.ts'
import { canHaveCuda, otherPlatform } from './missing-software.ts'
import type { PinnedFile } from './pinned-download.ts'
import { canTunnel, httpsProxy, unproxiedHosts } from './proxy.ts'
import { runInstaller } from './run-installer.ts'

/** What the downloads must be, by the version of the engine's package. */
export interface EnginePins {
  readonly cuda?: CudaDigests
  readonly tensorflow?: Readonly<Record<string, PinnedFile>>
}

/**
 * Installs an engine into `engineDirectory`. Returns false if it was already there.
 *
 * @throws MODEL_ENGINE_NOT_ADDED
 */
export async function installEngine(
  engine: AddedEngine,
  signal: AbortSignal,
  { cuda = cudaDigests, tensorflow = tensorflowLibraries }: EnginePins = {},
): Promise<boolean> {
  const directory = engineDirectory(engine)
  if (existsSync(directory)) return false
  if (!canHaveCuda)
    throw engineError({ code: 'MODEL_ENGINE_NOT_ADDED', engine, reason: otherPlatform[engine] })
  try {
    await mkdir(dirname(directory), { recursive: true })
    await using folder = await makeTemporaryDirectory(`${basename(directory)}.partial-`, dirname(directory))
    const partial = folder.path
    if (engine === 'cuda') await addCuda(partial, signal, cuda)
    else await addTensorflow(partial, tensorflow[versionOf(engine)], signal)
    // The peer may run as another user.
    await chmod(partial, 0o755)
    await rename(partial, directory)
    return true
  } catch (cause) {
    signal.throwIfAborted()
    const reason = cause instanceof Error ? cause.message : String(cause)
    const remedy = remedyFor(reason, directory)
    throw engineError({ code: 'MODEL_ENGINE_NOT_ADDED', engine, reason, remedy }, { cause })
  }
}

function remedyFor(reason: string, directory: string): string {
  if (/^(?:EACCES|EPERM|EROFS)/.test(reason))
    return 'Run the command as the user who installed medoid, or set MEDOID_ENGINES to a directory of your own'
  const missing = /^spawn (\S+) ENOENT$/.exec(reason)?.[1]
  const here = missing ? `This engine needs ${missing} on the PATH` : 'Behind a proxy, set HTTPS_PROXY'
  return `${here}. Or run the command on another machine, and copy its directory to ${directory}`
}

/** The runtime's installer checks no digest, and deletes its download. This module makes it keep the file. */
const keepDownload = 'data:text/javascript,import fs from "node:fs"; fs.rmSync = () => {}'

/** The runtime looks for CUDA's provider only beside itself. So this copies the runtime, and lets it fetch the provider. */
async function addCuda(directory: string, signal: AbortSignal, digests: CudaDigests): Promise<void> {
  // Under pnpm, the package is a link, and its dependencies are beside the target.
  const own = await realpath(`${ownPackage(addedEngines.cuda)}`)
  const copy = join(directory, 'node_modules', addedEngines.cuda)
  const isForeign = (path: string) => /\/bin\/napi-v6\/(?!linux(?:\/x64|$))/.test(path)
  await cp(own, copy, { recursive: true, dereference: true, filter: (path) => !isForeign(path) })
  const common = 'onnxruntime-common'
  await cp(`${ownPackage(common, join(own, 'package.json'))}`, join(directory, 'node_modules', common), {
    recursive: true,
    dereference: true,
  })
  await using download = await makeTemporaryDirectory('download-', directory)
  await runInstaller(
    process.execPath,
    [noDebugger, '--import', keepDownload, join(copy, 'script/install.js')],
    directory,
    signal,
    {
      ...proxyVariables(),
      ...process.env,
      ONNXRUNTIME_NODE_INSTALL: 'true',
      // The script's own dependencies are not copied.
      NODE_PATH: dirname(own),
      TMPDIR: download.path,
    },
  )
  if (!existsSync(cudaProviderOf(copy))) throw new Error('the download ended early')
  await checkDownload(download.path, digests[versionOf('cuda')])
}

/**
 * Makes the runtime's installer use HTTPS_PROXY. Its own proxy library hands over the socket during the TLS handshake,
 * and Node.js 24.24 closes such a socket if the server has already answered. So Node.js opens the tunnel where it can.
 */
function proxyVariables(): NodeJS.ProcessEnv {
  const proxy = httpsProxy()
  if (canTunnel(proxy)) return { NODE_USE_ENV_PROXY: '1' }
  // The library refuses a value that is no URL of HTTP.
  return { GLOBAL_AGENT_HTTPS_PROXY: proxy, GLOBAL_AGENT_NO_PROXY: unproxiedHosts() }
}
