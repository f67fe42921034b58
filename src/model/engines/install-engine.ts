/** Downloads an engine. A failed download changes nothing, because the engine gets its place only when it is whole. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { chmod, cp, mkdir, realpath, rename, writeFile } from 'node:fs/promises'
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
import { canHaveCuda, noCuda } from './missing-software.ts'

/**
 * Installs an engine into `engineDirectory`. Returns false if it was already there.
 *
 * @throws MODEL_ENGINE_NOT_ADDED
 */
export async function installEngine(
  engine: AddedEngine,
  signal: AbortSignal,
  digests: CudaDigests = cudaDigests,
): Promise<boolean> {
  const directory = engineDirectory(engine)
  if (existsSync(directory)) return false
  try {
    await mkdir(dirname(directory), { recursive: true })
    await using folder = await makeTemporaryDirectory(`${basename(directory)}.partial-`, dirname(directory))
    const partial = folder.path
    await (engine === 'cuda' ? addCuda(partial, signal, digests) : addTensorflow(partial, signal))
    // The peer may run as another user.
    await chmod(partial, 0o755)
    await rename(partial, directory)
    return true
  } catch (cause) {
    signal.throwIfAborted()
    const reason = cause instanceof Error ? cause.message : String(cause)
    const remedy = remedyFor(reason, directory)
    throw engineError(
      { code: 'MODEL_ENGINE_NOT_ADDED', engine, reason, ...(reason !== noCuda && { remedy }) },
      { cause },
    )
  }
}

function remedyFor(reason: string, directory: string): string {
  if (/^(?:EACCES|EPERM|EROFS)/.test(reason))
    return 'Run the command as the user who installed medoid, or set MEDOID_ENGINES to a directory of your own'
  const here =
    reason === 'spawn npm ENOENT' ? 'This engine needs npm on the PATH' : 'Behind a proxy, set HTTPS_PROXY'
  return `${here}. Or run the command on another machine, and copy its directory to ${directory}`
}

/** The runtime's installer checks no digest, and deletes its download. This module makes it keep the file. */
const keepDownload = 'data:text/javascript,import fs from "node:fs"; fs.rmSync = () => {}'

/** The runtime looks for CUDA's provider only beside itself. So this copies the runtime, and lets it fetch the provider. */
async function addCuda(directory: string, signal: AbortSignal, digests: CudaDigests): Promise<void> {
  if (!canHaveCuda) throw new Error(noCuda)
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
  await run(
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
  const { HTTPS_PROXY, https_proxy, NO_PROXY, no_proxy } = process.env
  const proxy = HTTPS_PROXY ?? https_proxy
  // The library refuses any other value. Node.js would ignore it, or print it with its password.
  const isProxyUrl = proxy?.startsWith('http://') && URL.canParse(proxy)
  if (isProxyUrl && process.allowedNodeEnvironmentFlags.has('--use-env-proxy'))
    return { NODE_USE_ENV_PROXY: '1' }
  return { GLOBAL_AGENT_HTTPS_PROXY: proxy, GLOBAL_AGENT_NO_PROXY: NO_PROXY ?? no_proxy }
}

/**
 * Only this package's version is pinned. npm checks the packages by the registry's digests, but no digest covers
 * libtensorflow and its binding, which come from Google's storage over HTTPS. On an H100, TensorFlow may compile
 * kernels for 30 minutes, far beyond the limit of an engine's trial. It reportedly fails on RTX 50 GPUs.
 */
async function addTensorflow(directory: string, signal: AbortSignal): Promise<void> {
  const name = addedEngines.tensorflow
  // npm 12 runs only the install scripts that package.json allows. This package's script downloads libtensorflow.
  const manifest = {
    dependencies: { [name]: versionOf('tensorflow') },
    allowScripts: { [name]: true, 'core-js': false },
  }
  await writeFile(join(directory, 'package.json'), JSON.stringify(manifest))
  // `npx` passes on its own settings, among them the project's directory.
  const flags = ['--prefix', '.', '--ignore-scripts=false', '--no-audit', '--no-fund', '--loglevel=error']
  await run('npm', ['install', ...flags], directory, signal, process.env)
  if (!existsSync(join(directory, 'node_modules', name, 'lib/napi-v8/tfjs_binding.node')))
    throw new Error('npm did not build its native binding')
}

/** Runs a program. If it fails, throws the first error that it printed. */
async function run(
  program: string,
  parameters: readonly string[],
  cwd: string,
  signal: AbortSignal,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  // On Windows, npm is a batch file.
  const shell = program === 'npm' && process.platform === 'win32'
  const child = spawn(program, parameters, { cwd, env, signal, shell, stdio: ['ignore', 'ignore', 'pipe'] })
  let output = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-65_536)
  })
  const [code, killedBy] = await once(child, 'close')
  if (code === 0) return
  const printed =
    /^(?:npm error )?\w*Error(?: \[\w+\])?: (.+)$/m.exec(output) ??
    /^npm error (?!code|path)(.+)$/m.exec(output)
  throw new Error(printed?.[1] ?? `the installer ended with ${killedBy ?? `exit code ${code}`}`)
}
