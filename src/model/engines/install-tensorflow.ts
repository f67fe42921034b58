/**
 * Installs TensorFlow's native binding. The package's own script would download libtensorflow and a compiled binding,
 * and check neither. So no script of a package runs. npm checks the packages by the registry's digests, libtensorflow has
 * a pinned digest, and the binding is compiled from the package's sources, because nobody publishes its digest.
 *
 * On an H100, TensorFlow may compile kernels for 30 minutes, far beyond the limit of an engine's trial. It reportedly
 * fails on RTX 50 GPUs.
 */
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { addedEngines, versionOf } from './added-engines.ts'
import { downloadPinned, type PinnedFile } from './pinned-download.ts'
import { runInstaller } from './run-installer.ts'

/**
 * The libtensorflow that each version of the binding needs. Google publishes no digest. That of 2.9.1 is second-hand:
 * github.com/wamuir/graft pins it, and three other projects confirm its digest of that version's archive for CPUs.
 */
export const tensorflowLibraries: Readonly<Record<string, PinnedFile>> = {
  '4.22.0': {
    url: 'https://storage.googleapis.com/tensorflow/libtensorflow/libtensorflow-gpu-linux-x86_64-2.9.1.tar.gz',
    sha256: '20c46f761d5905f592c4eac0812e8e50d9cb439f9440a9391912cf4c02ed8be8',
    maxBytes: 2 ** 31,
  },
}

/** The headers of Node-API, which not every installation of Node.js has. */
const headers = { name: 'node-api-headers', version: '1.9.0' }

/** The newest version of Node-API that the binding supports. It is part of the path at which the package looks. */
const nodeApiVersion = 8

export async function addTensorflow(
  directory: string,
  library: PinnedFile | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (library === undefined) throw new Error('medoid knows no digest of its libtensorflow')
  const run = (program: string, ...parameters: string[]) =>
    runInstaller(program, parameters, directory, signal)
  // A missing program should not show only after a long download.
  for (const program of ['npm', 'tar', 'g++']) await run(program, '--version')

  const archive = 'libtensorflow.tar.gz'
  await downloadPinned(library, join(directory, archive), signal)

  const name = addedEngines.tensorflow
  const dependencies = { [name]: versionOf('tensorflow'), [headers.name]: headers.version }
  await writeFile(join(directory, 'package.json'), JSON.stringify({ dependencies }))
  // `npx` passes on its own settings, among them the project's directory.
  await run(
    'npm',
    'install',
    '--prefix',
    '.',
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
    '--loglevel=error',
  )

  const binding = join('node_modules', name)
  const [unpacked, compiled] = [join(binding, 'deps'), join(binding, `lib/napi-v${nodeApiVersion}`)]
  for (const folder of [unpacked, compiled]) await mkdir(join(directory, folder), { recursive: true })
  await run('tar', '--extract', '--gzip', '--no-same-owner', '--file', archive, '--directory', unpacked)
  await rm(join(directory, archive))

  await run(
    'g++',
    ...['-std=c++17', '-O2', '-w', '-shared', '-fPIC', '-o', join(compiled, 'tfjs_binding.node')],
    ...[`-DNAPI_VERSION=${nodeApiVersion}`, '-DNODE_GYP_MODULE_NAME=tfjs_binding'],
    ...[`-I${join('node_modules', headers.name, 'include')}`, `-I${join(unpacked, 'include')}`],
    ...['tfjs_backend.cc', 'tfjs_binding.cc'].map((source) => join(binding, 'binding', source)),
    ...[`-L${join(unpacked, 'lib')}`, '-Wl,--no-as-needed', '-ltensorflow', '-ltensorflow_framework'],
    // The path is relative to the binding, so that the engine's directory can move.
    '-Wl,-rpath,$ORIGIN/../../deps/lib',
  )
}
