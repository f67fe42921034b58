/**
 * Package managers tie an environment to the project's path. These variables let a copy use it unchanged.
 *
 * After `pip install -e .` or `uv pip install -e .`, a script imports the user's package from the copy, unless
 * `package-dir` gives the package another name than its folder. Commits and tags stay in the copy, also in a worktree, a
 * submodule or a repository's subfolder (git-folders.ts). In a subfolder, git reports the rest of the repository as changed.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, delimiter, dirname, isAbsolute, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { editableFolders } from './editable-installs.ts'
import { entryNames } from './list-folder.ts'
import { isPythonEnvironment, isWithin, parentsOf, realPathOf, shownPath } from './paths.ts'

export interface PackageTools {
  readonly variables: Readonly<Record<string, string>>
  /** The folders of the project from which Python imports by their absolute paths, relative to the project. */
  readonly importFolders: readonly string[]
}

/** These name an environment after the project's path, but prefer that of VIRTUAL_ENV. */
const managers = [
  { program: 'poetry', lockFile: 'poetry.lock', printsEnvironment: ['env', 'info', '--path'] },
  { program: 'pipenv', lockFile: 'Pipfile.lock', printsEnvironment: ['--venv'] },
]

const answerMs = 60_000

/** @param project a real path @param command the command of the training script */
export async function findPackageTools(project: string, command: string): Promise<PackageTools> {
  const {
    UV_PROJECT_ENVIRONMENT,
    VIRTUAL_ENV,
    CONDA_PREFIX,
    CONDA_DEFAULT_ENV,
    PYTHONPATH = '',
    PATH = '',
  } = process.env
  const variables: Record<string, string> = {}
  const folders = [project, ...parentsOf(project)]
  const words = command.split(/[\s'";&|()]+/)

  // pnpm would take the copy for a moved project, and link the user's packages to it.
  if (folders.some((folder) => existsSync(join(folder, 'node_modules', '.modules.yaml'))))
    variables.pnpm_config_verify_deps_before_run = 'false'

  // uv would install the copy into the user's environment. Without one, it creates an environment in the copy.
  const name = UV_PROJECT_ENVIRONMENT || '.venv'
  const ofUv = folders
    .filter((folder) => existsSync(join(folder, 'pyproject.toml')))
    .map((folder) => (isAbsolute(name) ? name : join(folder, name)))
    .find(isPythonEnvironment)
  if (ofUv !== undefined) variables.UV_NO_SYNC = '1'

  const managed = await findManagedEnvironment(project, words)
  if (managed !== undefined) {
    variables.VIRTUAL_ENV = managed
    // Poetry ignores VIRTUAL_ENV under conda's base environment.
    if (CONDA_DEFAULT_ENV === 'base') variables.CONDA_DEFAULT_ENV = ''
  }

  const inProject = entryNames(project).map((entry) => join(project, entry))
  const environments = [ofUv, managed, VIRTUAL_ENV, CONDA_PREFIX, ...inProject.filter(isPythonEnvironment)]
  // An environment's programs lie in its folder `bin`.
  const pythons = words.filter((word) => /\/bin\/python[\d.]*$/.test(word))
  const programFolders = [...pythons.map((path) => dirname(path)), ...PATH.split(delimiter)]
  environments.push(...programFolders.map((folder) => resolve(project, folder, '..')))

  const imported = PYTHONPATH.split(delimiter)
  for (const environment of new Set(environments))
    if (environment) imported.push(...(await editableFolders(environment)))

  const own = imported
    .filter((path) => isAbsolute(path) && existsSync(path))
    .map(realPathOf)
    .filter((path) => isWithin(project, path) && !path.includes('site-packages'))
  return { variables, importFolders: [...new Set(own)].map((path) => shownPath(project, path)) }
}

async function findManagedEnvironment(
  project: string,
  words: readonly string[],
): Promise<string | undefined> {
  for (const { program, lockFile, printsEnvironment } of managers) {
    const named = words.find((word) => basename(word) === program)
    // A shell script or a Makefile may call the manager. But a command that names another Python must keep that.
    const isHidden =
      existsSync(join(project, lockFile)) && !words.some((word) => /^(?:python|uv$)/.test(basename(word)))
    if (named === undefined && !isHidden) continue

    // Without the program or an environment, the script's own command fails with the better message.
    const answer = await promisify(execFile)(named ?? program, printsEnvironment, {
      cwd: project,
      timeout: answerMs,
    }).catch(() => undefined)
    const path = answer?.stdout.trim().split('\n').at(-1)
    if (path && isPythonEnvironment(path)) return path
  }
  return undefined
}

/** Returns the variables for a script that works in `copy`. Its imports then come from there too. */
export function variablesInCopy(
  { variables, importFolders }: PackageTools,
  copy: string,
): Record<string, string> {
  if (importFolders.length === 0) return variables
  return { ...variables, PYTHONPATH: importFolders.map((folder) => join(copy, folder)).join(delimiter) }
}
