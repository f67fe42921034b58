/** The environment variables of CLI.md. Their readers are scattered over two languages, so the meanings stand here. */
import { globSync } from 'node:fs'
import { inClone, readSource } from './doc-comments.ts'
import { code, definitions } from './table.ts'

const meanings: Readonly<Record<string, string>> = {
  'HTTPS_PROXY NO_PROXY': 'the proxy for WebSockets with TLS and for `medoid install`',
  TMPDIR: 'the temporary directory',
  'MEDOID_LEDGERS XDG_STATE_HOME HOME': 'the location of privacy ledgers',
  MEDOID_ENGINES: 'the directory of added engines',
  CUDA_VISIBLE_DEVICES: 'the usable GPUs',
  'TF_FORCE_GPU_ALLOW_GROWTH XLA_PYTHON_CLIENT_PREALLOCATE':
    'unless set, scripts allocate GPU memory on demand',
  'OMP_NUM_THREADS UV_THREADPOOL_SIZE': 'the threads for training and for decoding images',
  MEDOID_COMMAND: "the command's name in hints",
  'MEDOID_MEMBER MEDOID_NAME PYTHONPATH': 'passed to scripts, like all other variables',
  MEDOID_ROUNDS: 'the rounds of a script without a daemon',
  'MEDOID_TENSORS MEDOID_WATCH': "a script's [exchanged tensors and watchers](../../python/README.md)",
  'MEDOID_PYTHON MLFLOW_EXPERIMENT_NAME': 'the Python and experiment of `medoid track`',
  MEDOID_WRAPPED_ORDER: '[the order of stored tensors](../upgrading.md#stored-runs-and-models)',
  NOTIFY_SOCKET: "systemd's socket for readiness",
  'npm_command npm_lifecycle_event': 'make medoid print commands with `npx`, and exit with npm',
}

/** It throws if the sources no longer name one of the variables. */
export function variableList(): string {
  const paths = globSync(['src/**/*.ts', 'python/medoid/**/*.py'], { cwd: inClone('') })
  const words = new Set(paths.flatMap((path) => readSource(path).match(/\b[A-Z]\w+|\bnpm_\w+/g) ?? []))
  return definitions(
    Object.entries(meanings).map(([text, meaning]) => {
      const names = text.split(' ')
      if (!names.some((name) => words.has(name)))
        throw new Error(`medoid no longer reads ${text}. Correct scripts/reference/variables.ts`)
      return [names.map(code).join(', '), meaning]
    }),
  )
}
