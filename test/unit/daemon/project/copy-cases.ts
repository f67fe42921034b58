/** Plays the table test/fixtures/project-copies.json with the copies of simulations, studies and extra starts. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { delimiter, dirname, join } from 'node:path'
import type { TestContext } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'
import { startOfWatch } from '../../../../src/daemon/project/find-changes.ts'
import { findPackageTools } from '../../../../src/daemon/project/package-tools.ts'
import { openScriptCopy } from '../../../../src/daemon/project/script-copy.ts'
import {
  openScriptFolders,
  openSnapshot,
  scenarioDataOption,
} from '../../../../src/daemon/project/script-folders.ts'
import { isSweepFile, withDirectoryLock } from '../../../../src/lab/sweeps/sweep-directory.ts'
import { requireStudyRoom } from '../../../../src/study/disk.ts'
import { copyFrozenCode, freezeCode, listCode } from '../../../../src/study/frozen-code.ts'
import { checkSharedFiles, variablesOfRun } from '../../../../src/study/shared-files.ts'
import { runPaths } from '../../../../src/study/study-directory.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

export interface CopyCase {
  readonly name: string
  readonly files?: readonly string[]
  readonly texts?: Readonly<Record<string, string>>
  readonly sizes?: Readonly<Record<string, number>>
  readonly many?: Readonly<Record<string, number>>
  readonly links?: Readonly<Record<string, string>>
  readonly unreadable?: readonly string[]
  readonly setup?: string
  readonly needsTools?: boolean
  readonly dataset?: string
  readonly out?: string
  readonly freeBytes?: number
  readonly command: string
  readonly run?: string
  readonly study?: string
  readonly extra?: string
  readonly names?: string
  /** What `run` prints before it copies. */
  readonly advice?: string
}

type Copier = 'run' | 'study' | 'extra'

const table = new URL('../../../fixtures/project-copies.json', import.meta.url)
export const copyCases: readonly CopyCase[] = JSON.parse(fs.readFileSync(table, 'utf8')).cases

/** Returns the copiers to which the contract applies in this case. */
export const copiersOf = (one: CopyCase): Copier[] =>
  (['run', 'study', 'extra'] as const).filter((copier) =>
    ['kept', 'named', 'refused'].includes(one[copier] ?? 'kept'),
  )

interface Play {
  readonly one: CopyCase
  readonly project: string
  readonly datasets: readonly string[]
  /** A folder for the copies. */
  readonly scratch: string
  readonly runs: number
}

export async function playCase(t: TestContext, one: CopyCase, copier: Copier): Promise<void> {
  await using folder = await makeTemporaryDirectory('medoid-case-')
  const top = fs.realpathSync(folder.path)
  const [world, scratch] = [join(top, 'world'), join(top, 'scratch')]
  const project = join(world, 'project')
  fs.mkdirSync(scratch)
  useEnvironment(t, project, scratch)
  await build(one, project)

  const before = checksums(world)
  for (const path of one.unreadable ?? []) fs.chmodSync(join(project, path), 0)
  if (one.freeBytes !== undefined) limitDisk(t, one.freeBytes)

  const outcome = one[copier] ?? 'kept'
  const datasets = one.dataset === undefined ? [] : [join(project, one.dataset)]
  const play = { one, project, datasets, scratch, runs: outcome === 'kept' ? 2 : 1 }
  const playing = { run: playRuns, study: playStudy, extra: playExtraStarts }[copier](play).finally(() => {
    for (const path of one.unreadable ?? []) fs.chmodSync(join(project, path), 0o700)
  })

  if (outcome === 'named') {
    const said = (await playing).filter((line) => line.includes('have changed')).join('\n')
    return assert.ok(said.includes(`${one.names}`), said)
  }
  if (outcome === 'refused')
    await assert.rejects(playing, /COMMAND_NOT_WRITTEN.*task\.data.*TMPDIR|STUDY_NO_ROOM/)
  else if (one.advice !== undefined && copier === 'run')
    assert.match((await playing).join('\n'), new RegExp(`^note: .*${one.advice}.*$`))
  else assert.deepEqual(await playing, [])
  assert.deepEqual(checksums(world), before)
}

async function playRuns({ one, project, datasets, scratch, runs }: Play): Promise<string[]> {
  const said: string[] = []
  const common = { datasets, dataOption: scenarioDataOption, scratch }
  const sweep = async () => {
    await using snapshot = await openSnapshot(project, {
      ...common,
      commands: [one.command],
      isOwn: isSweepFile,
      copies: runs,
      print: (line) => said.push(line),
    })
    for (let run = 1; run <= runs; run++) {
      await using folders = await openScriptFolders(project, {
        ...common,
        command: one.command,
        members: [1],
        snapshot: snapshot.source,
      })
      await runAsScript(folders.commandOf(1, one.command), scratch)
    }
    return [...said, ...(await snapshot.checkOriginals())]
  }
  return one.out === undefined ? sweep() : withDirectoryLock(join(project, one.out), sweep)
}

async function playStudy({ one, project, datasets, scratch, runs }: Play): Promise<string[]> {
  const data = join(scratch, 'study')
  fs.mkdirSync(data)
  const listing = await listCode(project, datasets)
  await requireStudyRoom(data, listing.bytes, one.freeBytes ?? Number.POSITIVE_INFINITY)
  const code = await freezeCode(data, listing)
  const tools = await findPackageTools(project, one.command)

  const said: string[] = []
  for (let run = 1; run <= runs; run++) {
    const { work } = runPaths(data, run)
    await copyFrozenCode(data, code, work)
    const sinceMs = startOfWatch()
    await runAsScript(one.command, work, variablesOfRun(tools, work))
    said.push(...(await checkSharedFiles({ data, code, dataset: datasets[0] }, sinceMs)))
  }
  return said
}

async function playExtraStarts({
  one,
  project,
  datasets: [dataset],
  scratch,
  runs,
}: Play): Promise<string[]> {
  const said: string[] = []
  for (let run = 1; run <= runs; run++) {
    await using copy = await openScriptCopy({ command: one.command, project, dataset })
    await runAsScript(copy.command, scratch)
    said.push(...(await copy.checkOriginals()))
  }
  return said
}

function shell(command: string, cwd: string, variables: NodeJS.ProcessEnv = {}) {
  return promisify(execFile)('sh', ['-c', command], { cwd, env: { ...process.env, ...variables } })
}

/** The times of files lag by up to a tick of the kernel's clock. A real script takes longer than that to start. */
async function runAsScript(command: string, cwd: string, variables?: NodeJS.ProcessEnv): Promise<void> {
  await setTimeout(20)
  await shell(command, cwd, variables)
}

async function build(one: CopyCase, project: string): Promise<void> {
  const place = (path: string) => {
    fs.mkdirSync(dirname(join(project, path)), { recursive: true })
    return join(project, path)
  }
  for (const path of ['keep.txt', ...(one.files ?? [])]) fs.writeFileSync(place(path), 'old')
  for (const [path, text] of Object.entries(one.texts ?? {})) fs.writeFileSync(place(path), text)
  for (const [path, size] of Object.entries(one.sizes ?? {})) fs.writeFileSync(place(path), 'x'.repeat(size))
  for (const [folder, count] of Object.entries(one.many ?? {})) {
    fs.writeFileSync(place(`${folder}/0`), '')
    for (let i = 1; i < count; i++) fs.linkSync(join(project, folder, '0'), join(project, folder, `${i}`))
  }
  for (const [path, target] of Object.entries(one.links ?? {}))
    fs.symlinkSync(target.replace('$PROJECT', project), place(path))
  if (one.setup !== undefined) await shell(one.setup, project)
}

/** Returns the digest of each file, apart from bytecode, a sweep's lock, and git's objects, to which a commit adds. */
function checksums(folder: string): Record<string, string> {
  const sums: Record<string, string> = {}
  for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name)
    if (['__pycache__', '.in-use', 'objects'].includes(entry.name)) continue
    if (entry.isDirectory()) Object.assign(sums, { [path]: 'folder' }, checksums(path))
    else sums[path] = entry.isSymbolicLink() ? fs.readlinkSync(path) : toHex(sha256(fs.readFileSync(path)))
  }
  return sums
}

/** Only root can mount a small disk. A study's reserve exceeds it, so `playStudy` makes it the study's limit instead. */
export function limitDisk(t: TestContext, bytes: number): void {
  const statfs = t.mock.method(fs, 'statfsSync', () => ({ bavail: bytes, bsize: 1 }))
  syncBuiltinESMExports()
  t.after(() => {
    statfs.mock.restore()
    syncBuiltinESMExports()
  })
}

/** Keeps the package managers offline, and away from the user's settings. Poetry's environments count as the project's. */
function useEnvironment(t: TestContext, project: string, scratch: string): void {
  const { PYTHON, PATH } = process.env
  const cache = join(scratch, 'cache')
  const variables = {
    PROJECT: project,
    CACHE: cache,
    PATH: PYTHON ? `${PATH}${delimiter}${dirname(PYTHON)}` : PATH,
    VIRTUAL_ENV: undefined,
    CONDA_PREFIX: undefined,
    UV_NO_SYNC: undefined,
    UV_CACHE_DIR: cache,
    UV_OFFLINE: '1',
    UV_PYTHON_DOWNLOADS: 'never',
    POETRY_CACHE_DIR: cache,
    POETRY_CONFIG_DIR: cache,
    POETRY_DATA_DIR: cache,
    POETRY_VIRTUALENVS_PATH: join(dirname(project), 'environments'),
    POETRY_VIRTUALENVS_OPTIONS_NO_PIP: 'true',
    VIRTUALENV_OVERRIDE_APP_DATA: cache,
    PIP_CACHE_DIR: cache,
    PIP_DISABLE_PIP_VERSION_CHECK: '1',
    pnpm_config_store_dir: join(cache, 'store'),
    pnpm_config_cache_dir: cache,
    pnpm_config_state_dir: cache,
    pnpm_config_offline: 'true',
    pnpm_config_update_notifier: 'false',
    pnpm_config_verify_deps_before_run: undefined,
    GIT_AUTHOR_NAME: 'a',
    GIT_AUTHOR_EMAIL: 'a@example.org',
    GIT_COMMITTER_NAME: 'a',
    GIT_COMMITTER_EMAIL: 'a@example.org',
  }

  const set = (name: string, value: string | undefined) => {
    if (value === undefined) delete process.env[name]
    else process.env[name] = value
  }
  for (const [name, value] of Object.entries(variables)) {
    const earlier = process.env[name]
    t.after(() => set(name, earlier))
    set(name, value)
  }
}
