/** Who may import whom: the table of src/README.md, held. */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Every folder of `src` and the folders whose values it may import. A folder that is not here may not exist. */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  util: [],
  messaging: ['util'],
  gar: ['util'],
  data: ['gar', 'util'],
  privacy: ['data', 'util'],
  model: ['data', 'gar', 'privacy', 'util'],
  client: ['model', 'util'],
  attack: ['gar', 'messaging', 'util'],
  agreement: ['gar', 'messaging', 'util'],
  protocols: ['agreement', 'gar', 'messaging', 'util'],
  gossip: ['messaging', 'util'],
  peer: ['gossip', 'messaging', 'util'],
  settings: [
    'agreement',
    'attack',
    'data',
    'gar',
    'messaging',
    'model',
    'peer',
    'privacy',
    'protocols',
    'util',
  ],
  results: [
    'agreement',
    'data',
    'gossip',
    'messaging',
    'model',
    'peer',
    'privacy',
    'protocols',
    'settings',
    'util',
  ],
  daemon: [
    'agreement',
    'attack',
    'data',
    'gar',
    'gossip',
    'messaging',
    'model',
    'peer',
    'privacy',
    'protocols',
    'results',
    'settings',
    'util',
  ],
  study: ['daemon', 'messaging', 'peer', 'protocols', 'results', 'settings', 'util'],
  lab: [
    'agreement',
    'attack',
    'daemon',
    'data',
    'gar',
    'messaging',
    'model',
    'peer',
    'privacy',
    'protocols',
    'results',
    'settings',
    'study',
    'util',
  ],
  cli: [
    'agreement',
    'attack',
    'daemon',
    'data',
    'gar',
    'lab',
    'messaging',
    'model',
    'peer',
    'privacy',
    'protocols',
    'results',
    'settings',
    'study',
    'util',
  ],
}

/** The subfolders of a folder, from top to bottom. Each imports only those that follow it. */
const subfolders: Readonly<Record<string, readonly string[]>> = {
  daemon: [
    'embedded',
    'launch',
    'history',
    'baseline',
    'round-limit',
    'run',
    'waiting',
    'start',
    'learner',
    'attendance',
    'membership',
    'recovery',
    'saved-rounds',
    'exact-returns',
    'cost',
    'status',
    'project',
    'state',
  ],
  peer: ['messages', 'services', 'datagrams', 'membership', 'pull', 'host', 'network', 'base', 'limits'],
  model: [
    'thread',
    'use',
    'create',
    'private',
    'training',
    'files',
    'trainer',
    'built-in',
    'engines',
    'graph',
  ],
  data: ['kinds', 'folders', 'parts', 'kept', 'tables', 'values', 'sampling', 'formats', 'common'],
  lab: [
    'audit',
    'tracking',
    'conformance',
    'sweeps',
    'stress',
    'rehearsal',
    'report',
    'runs',
    'scenarios',
    'simulator',
  ],
  results: ['plots', 'dashboard', 'status', 'record', 'scores'],
  settings: ['init', 'swarm-file', 'defaults'],
  cli: ['audit', 'verify', 'doctor', 'support', 'study', 'lab', 'swarm', 'models', 'shared'],
  gar: ['threads', 'rules', 'kernels'],
}

/** Single files whose types another folder may know. */
const sharedTypes: Readonly<Record<string, readonly string[]>> = {
  agreement: ['src/model/learner.ts', 'src/model/flatten.ts'],
  attack: ['src/model/learner.ts', 'src/model/flatten.ts', 'src/data/sampling/poison.ts'],
  protocols: ['src/model/learner.ts', 'src/model/flatten.ts'],
}

/** Packages and built-in modules that only some places may know. */
const guarded: readonly { readonly what: RegExp; readonly only: RegExp; readonly why: string }[] = [
  {
    what: /^@tensorflow\/|^webgpu$|^onnxruntime/,
    only: /^src\/model\/(?:engines\/)/,
    why: 'only engines know onnxruntime and tfjs',
  },
  {
    what: /^libp2p$|^@libp2p\/|^@chainsafe\/|^@multiformats\//,
    only: /^src\/(?:peer\/|gossip\/gossipsub\.ts$)/,
    why: 'only peer and the set-up of gossipsub know libp2p',
  },
  { what: /^vega/, only: /^src\/results\/plots\/charts\.ts$/, why: 'only charts know Vega' },
  {
    what: /^commander$/,
    only: /^src\/(?:cli|cli\/\w+\/declare|cli\/shared\/(?:declaration|program-help|short-help))\.ts$/,
    why: 'argv lives in cli.ts and the declarations',
  },
  {
    what: /^node:|^[a-z@]/,
    only: /^src\/(?!(?:agreement|gar(?!\/threads)|messaging|attack|protocols|lab\/simulator)\/)/,
    why: 'what a proof speaks about touches nothing but its arguments',
  },
]

interface Import {
  readonly file: string
  readonly target: string
  readonly typeOnly: boolean
}

/** AssemblyScript is another language: its modules import one another, and nothing here. */
const otherLanguage = ['src/gar/kernels/simd/assembly/**', 'src/protocols/papers/two-server/ring/assembly/**']
const files = globSync('src/**/*.ts', { cwd: root, exclude: otherLanguage }).map((file) =>
  file.replaceAll('\\', '/'),
)

function importsOf(file: string): Import[] {
  const text = readFileSync(join(root, file), 'utf8').replace(/\/\*[\s\S]*?\*\//g, '')
  const statements = text.matchAll(/^\s*(?:import|export)\s+(type\s+)?(?:[^'"`;]*?\sfrom\s+)?'([^']+)'/gm)
  const dynamic = text.matchAll(/\bimport\(\s*'([^']+)'\s*\)/g)
  return [
    ...[...statements].map(([, type, target = '']) => ({ file, target, typeOnly: type !== undefined })),
    ...[...dynamic].map(([, target = '']) => ({ file, target, typeOnly: false })),
  ]
}

const imports = files.flatMap(importsOf)
const isLocal = ({ target }: Import) => target.startsWith('.')
const resolved = ({ file, target }: Import) => normalize(join(dirname(file), target)).replaceAll('\\', '/')
const folderOf = (file: string) => /^src\/([^/]+)\//.exec(file)?.[1] ?? ''

test('the sources and their imports are found at all', () => {
  assert.ok(files.length > 60, `${files.length} files`)
  assert.ok(imports.length > 200, `${imports.length} imports`)
})

test('every folder of src is in the table', () => {
  const folders = new Set(files.map(folderOf).filter((folder) => folder !== ''))
  assert.deepEqual(
    [...folders].filter((folder) => !(folder in mayImport)),
    [],
    'add each of these folders to `mayImport` in this file and to the table in src/README.md',
  )
})

test('src has at most 18 folders', () => {
  assert.ok(Object.keys(mayImport).length <= 18, 'put the new subject into one of the existing folders')
})

test('every local import names a file that exists', () => {
  const missing = imports.filter(isLocal).filter((item) => !files.includes(resolved(item)))
  assert.deepEqual(
    missing.map(({ file, target }) => `${file}: ${target}`),
    [],
  )
})

test('a folder imports only the folders that the table allows', () => {
  const broken = imports.filter(isLocal).filter((item) => {
    const [from, to] = [folderOf(item.file), folderOf(resolved(item))]
    if (from === '' || from === to) return false
    if (item.typeOnly && sharedTypes[from]?.includes(resolved(item))) return false
    return !mayImport[from]?.includes(to)
  })
  assert.deepEqual(
    broken.map(({ file, target }) => `${file} imports ${target}`),
    [],
  )
})

/** Lists the imports of files that match `imported`, from files that do not match `allowed`. Types count too. */
const importsFromOutside = (imported: RegExp, allowed: RegExp) =>
  imports
    .filter((item) => isLocal(item) && imported.test(resolved(item)) && !allowed.test(item.file))
    .map(({ file, target }) => `${file} imports ${target}`)

test('nothing imports the command line, not even an entry point of the package', () => {
  assert.deepEqual(importsFromOutside(/^src\/cli[./]/, /^src\/cli[./]/), [], 'move the logic out of src/cli')
})

test('only the command line and medoid/lab import the lab', () => {
  assert.deepEqual(importsFromOutside(/^src\/lab\//, /^src\/(?:lab|cli)[./]/), [])
})

test('daemons and studies know a protocol only by its row', () => {
  const remedy = 'add a field to `Protocol` in src/protocols/protocol.ts, and set it in the rows'
  const ofOneProtocol =
    /^src\/(?:protocols\/(?:local-steps\/|papers\/|learn-row|timed-learn)|agreement\/learn\.ts)/
  assert.deepEqual(importsFromOutside(ofOneProtocol, /^(?!src\/(?:daemon|study)\/)/), [], remedy)

  const asksForProtocol =
    /\bhasProfiles\b|\bprotocolName\(|\bprotocol(?:\.text)?(?: [!=]== '|\.startsWith\()|'local-steps'/
  const asking = files.filter(
    (file) =>
      /^src\/(?:daemon|study)\//.test(file) && asksForProtocol.test(readFileSync(join(root, file), 'utf8')),
  )
  assert.deepEqual(asking, [], remedy)
})

test('a subfolder imports only the subfolders below it', () => {
  const subfolderOf = (file: string) => /^src\/[^/]+\/([^/]+)\//.exec(file)?.[1]
  const broken = imports.filter(isLocal).filter((item) => {
    const order = subfolders[folderOf(item.file)]
    const [from, to] = [subfolderOf(item.file), subfolderOf(resolved(item))]
    if (order === undefined || from === undefined || to === undefined) return false
    if (folderOf(resolved(item)) !== folderOf(item.file)) return false
    return !order.includes(from) || order.indexOf(to) < order.indexOf(from)
  })
  assert.deepEqual(
    broken.map(({ file, target }) => `${file} imports ${target}`),
    [],
    'move the file, or name its subfolder in `subfolders` in this file',
  )
})

test('cli.ts imports commands, and no source imports an entry point of the package', () => {
  const fromCli = imports.filter((item) => item.file === 'src/cli.ts' && isLocal(item)).map(resolved)
  assert.deepEqual(
    fromCli.filter((file) => !/^src\/(cli|util)\//.test(file)),
    [],
  )
  const entryPoints = ['src/index.ts', 'src/protocol.ts', 'src/lab.ts', 'src/client.ts']
  assert.deepEqual(
    imports.filter(isLocal).filter((item) => entryPoints.includes(resolved(item))),
    [],
  )
  assert.deepEqual(
    files.filter((file) => file !== 'src/index.ts' && file.endsWith('/index.ts')),
    [],
    'src/index.ts is the only index file: import from the file that defines a name',
  )
})

for (const { what, only, why } of guarded)
  test(`${why}: ${what.source}`, () => {
    const outside = imports.filter(
      (item) => !isLocal(item) && what.test(item.target) && !only.test(item.file),
    )
    assert.deepEqual(
      outside.map(({ file, target }) => `${file} imports ${target}`),
      [],
    )
  })

test('time and chance come from the mesh and from seeds wherever a proof or a replay depends on them', () => {
  const pure = files.filter((file) =>
    /^src\/(agreement|gar|messaging|attack|protocols|lab\/(?:conformance|report|runs|scenarios|simulator))\//.test(
      file,
    ),
  )
  const broken = pure.filter((file) =>
    /\bMath\.random\b|\bDate\.now\b|\bnew Date\b|\bperformance\.now\b|\bset(?:Timeout|Interval)\(/.test(
      readFileSync(join(root, file), 'utf8'),
    ),
  )
  assert.deepEqual(broken, [])
})

function assertNoCycle(edges: ReadonlyMap<string, readonly string[]>): void {
  const done = new Set<string>()
  const walk = (file: string, path: readonly string[]): void => {
    assert.ok(!path.includes(file), `a cycle: ${[...path, file].join(' -> ')}`)
    if (done.has(file)) return
    for (const next of edges.get(file) ?? []) walk(next, [...path, file])
    done.add(file)
  }
  for (const file of edges.keys()) walk(file, [])
}

test('no files import each other in a cycle, types included', () => {
  const byFile = Map.groupBy(imports.filter(isLocal), ({ file }) => file)
  assertNoCycle(new Map([...byFile].map(([file, items]) => [file, items.map(resolved)])))
})

test('no modules of the Python client import each other in a cycle, late imports and types included', () => {
  const folder = join(root, 'python/medoid')
  const importsIn = (file: string) =>
    [...readFileSync(join(folder, file), 'utf8').matchAll(/^\s*from \.(\w*) import (\([^)]*\)|.*)/gm)]
      .flatMap(([, module, names = '']) => module || (names.match(/\w+/g) ?? []))
      .map((module) => `${module}.py`)
  const edges = new Map(globSync('*.py', { cwd: folder }).map((file) => [file, importsIn(file)]))
  assert.ok(edges.get('_swarm.py')?.includes('_exchange.py'))
  assertNoCycle(edges)
})

test('no two files export the same name, so that a search for a name finds one thing', () => {
  const declaration = /^export (?:async )?(?:function\*?|const|class|interface|type) (\w+)/gm
  const declared = files.flatMap((file) => {
    const names = readFileSync(join(root, file), 'utf8').matchAll(declaration)
    return [...new Set(names.map(([, name]) => name))].map((name) => ({ name, file }))
  })
  const repeated = [...Map.groupBy(declared, ({ name }) => name)].filter(([, places]) => places.length > 1)
  assert.deepEqual(
    repeated.map(([name, places]) => `${name}: ${places.map(({ file }) => file).join(', ')}`),
    [],
    'give each meaning its own name, or keep one definition',
  )
})

/** Returns the files and packages that `file` can load, at once or later. */
function loadedBy(file: string): ReadonlySet<string> {
  const byFile = Map.groupBy(
    imports.filter(({ typeOnly }) => !typeOnly),
    (item) => item.file,
  )
  const loaded = new Set([file])
  for (const next of loaded)
    for (const item of byFile.get(next) ?? []) loaded.add(isLocal(item) ? resolved(item) : item.target)
  return loaded
}

test('the client loads no package, so a script has only its own TensorFlow.js', () => {
  const loaded = [...loadedBy('src/client.ts')]
  assert.ok(loaded.includes('src/client/exchange.ts'))
  assert.deepEqual(
    loaded.filter((name) => !/^(?:node:|src\/)/.test(name)),
    [],
  )
})

test('only the commands for scenarios and conformance load the simulator', () => {
  const simulatorIn = (file: string) =>
    [...loadedBy(file)].filter((loaded) => /^src\/lab\/(?:runs|scenarios|simulator)\//.test(loaded))
  assert.notDeepEqual(simulatorIn('src/cli/lab/declare.ts'), [])
  const product = files.filter((file) => /^src\/cli\/(?!lab\/)|\/lab\/aggregate\.ts$/.test(file))
  assert.ok(product.includes('src/cli/swarm/up.ts'))
  for (const file of product) assert.deepEqual(simulatorIn(file), [], file)
})

test("only internals.ts reaches into libp2p's private fields", () => {
  const reaching = files.filter(
    (file) =>
      file.startsWith('src/peer/') &&
      /\bReflect\.[gs]et\(|\bas unknown as\b|\bas object\b|@ts-(?:expect-error|ignore)/.test(
        readFileSync(join(root, file), 'utf8'),
      ),
  )
  assert.deepEqual(reaching, ['src/peer/base/internals.ts'])
})

test('only one function removes a directory with its content, and it has made that directory', () => {
  const removing = files.filter((file) =>
    /\bmkdtemp|\brm(?:dir)?(?:Sync)?\(.*(?:\n.*)?recursive/.test(readFileSync(join(root, file), 'utf8')),
  )
  assert.deepEqual(removing, ['src/util/temporary-directory.ts'])
})
