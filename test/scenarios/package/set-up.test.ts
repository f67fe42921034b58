/** The scripts behind `npm start`, in a tiny clone with a mock of npm and of the compilers. `.ci/run` uses the real ones. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

const npm = `#!/bin/sh
[ "$1" = run ] && exec "${process.execPath}" scripts/build.js
echo 'npm warn EBADENGINE' >&2
rm -rf node_modules/* node_modules/.bin node_modules/.package-lock.json
[ -e "$CLONE/offline" ] && { echo 'npm error code ENOTFOUND'; seq 100; exit 1; } >&2
if [ -e "$CLONE/signal" ]; then
  pid=$(cat "$CLONE/pid")
  exec > /dev/null 2>&1
  kill -s "$(cat "$CLONE/signal")" "$pid"
  # The set-up must stop this step. An exit at once could reach it before the signal does.
  while kill -0 "$pid"; do sleep 0.1; done
  exit 1
fi
mkdir -p node_modules/a && cp package-lock.json node_modules/.package-lock.json`

const nodeInstaller = `import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { command } from './pinned.js'
if (existsSync(process.env.CLONE + '/no-node')) throw new Error('no download')
mkdirSync(dirname(command), { recursive: true })
writeFileSync(command, '#!/bin/sh\\necho v24.0.0', { mode: 0o755 })`

const compiler = `import { readFileSync, writeFileSync } from 'node:fs'
export function compileAll(out) {
  const source = readFileSync('src/cli.ts', 'utf8')
  writeFileSync(out + '/cli.js', source)
  if (source === 'wrong') throw new Error('a syntax error')
  if (source === 'killed') process.kill(process.pid, 'SIGKILL')
  console.log('compiled')
}`

const lockOf = (version: string) =>
  JSON.stringify({
    packages: { '': {}, 'node_modules/a': { version }, 'node_modules/mac': { optional: true } },
  })

async function bareClone() {
  const folder = await makeTemporaryDirectory('medoid-clone-')
  const at = (path: string) => join(folder.path, path)
  const write = (path: string, text: string) => {
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), text, { mode: 0o755 })
  }
  const scripts = ['set-up.js', 'stage-dependencies.js', 'build.js', 'replace-build.ts', 'source-digest.js']
  for (const name of [...scripts, 'node/pinned.js'])
    cpSync(join(import.meta.dirname, '../../../scripts', name), at(`scripts/${name}`))
  write('package.json', '{ "type": "module" }')
  write('package-lock.json', lockOf('1.0.0'))
  write(
    'scripts/node/pins.json',
    JSON.stringify({ [`${process.platform}-${process.arch}`]: { version: '24.0.0' } }),
  )
  write('scripts/node/install.js', nodeInstaller)
  write('scripts/compile-all.ts', compiler)
  write('src/cli.ts', 'first')
  write('npm', npm)
  const run = (script: string, ...flags: string[]) =>
    spawnSync(
      'sh',
      ['-c', 'echo $$ > pid; exec "$@"', 'sh', process.execPath, `scripts/${script}.js`, ...flags],
      {
        cwd: folder.path,
        env: { PATH: `${folder.path}:${process.env.PATH}`, CLONE: folder.path },
        encoding: 'utf8',
      },
    )
  const setUp = () => {
    const { status, stderr } = run('set-up')
    assert.equal(status, 0, stderr)
    return stderr.split(/ \.+ \d+ s\n/).filter(Boolean)
  }
  return { ...folder, at, write, run, setUp, read: (path: string) => readFileSync(at(path), 'utf8') }
}

const allSteps = ['Installing the dependencies', 'Installing Node.js 24 in this clone', 'Building medoid']

test('the set-up does only what is missing, and prints one line for each step', async () => {
  await using clone = await bareClone()
  assert.deepEqual(clone.setUp(), allSteps)
  assert.deepEqual(clone.setUp(), [])
  clone.write('src/cli.ts', 'second')
  assert.deepEqual(clone.setUp(), ['Building medoid'])
  assert.equal(clone.read('dist/cli.js'), 'second')
  clone.write('package-lock.json', lockOf('2.0.0'))
  assert.deepEqual(clone.setUp(), allSteps)
  // An interrupted installation lacks this file.
  rmSync(clone.at('node_modules/.package-lock.json'))
  assert.deepEqual(clone.setUp(), allSteps)
})

test('a failed installation gets one short error with its cause and a remedy, and can be repeated', async () => {
  await using clone = await bareClone()
  clone.write('offline', '')
  const { status, stderr } = clone.run('set-up')
  assert.equal(status, 1)
  assert.match(stderr, /SETUP_FAILED: Installing the dependencies failed.*ENOTFOUND.*npm registry/s)
  assert.ok(stderr.split('\n').length < 15, stderr)
  assert.match(clone.read('set-up.log'), /\n100\n/)
  rmSync(clone.at('offline'))
  assert.deepEqual(clone.setUp(), allSteps)
})

test('an update that fails or is interrupted leaves the dependencies, Node.js and the build', async () => {
  await using clone = await bareClone()
  clone.setUp()
  clone.write('node_modules/a/index.js', 'old')
  clone.write('package-lock.json', lockOf('2.0.0'))
  for (const [file, text, status] of [
    ['offline', '', 1],
    ['no-node', '', 1],
    ['src/cli.ts', 'wrong', 1],
    ['signal', 'INT', 130],
    ['signal', 'KILL', null],
  ] as const) {
    clone.write(file, text)
    assert.equal(clone.run('set-up').status, status, file)
    assert.equal(clone.read('node_modules/a/index.js'), 'old')
    assert.equal(clone.read('node_modules/.package-lock.json'), lockOf('1.0.0'))
    assert.ok(existsSync(clone.at('node_modules/.bin/node')))
    assert.equal(clone.read('dist/cli.js'), 'first')
    assert.equal(existsSync(clone.at('node_modules/.set-up')), text === 'KILL')
    rmSync(clone.at(file))
    clone.write('src/cli.ts', 'second')
  }
  assert.deepEqual(clone.setUp(), allSteps)
  assert.deepEqual(readdirSync(clone.at('node_modules')).sort(), ['.bin', '.package-lock.json', 'a'])
  assert.deepEqual(readdirSync(clone.at('node_modules/a')), [])
})

test('a current build is rebuilt only by force, and keeps its wheels', async () => {
  await using clone = await bareClone()
  assert.equal(clone.run('build').stdout, 'compiled\n')
  assert.equal(clone.run('build').stdout, '')
  clone.write('dist/wheels/medoid.whl', 'wheel')
  assert.equal(clone.run('build', '--force').stdout, 'compiled\n')
  assert.equal(clone.read('dist/wheels/medoid.whl'), 'wheel')
  assert.deepEqual(globSync('.build-*', { cwd: clone.path }), [])
})

test('a build that fails or is killed leaves the previous one', async () => {
  await using clone = await bareClone()
  clone.run('build')
  for (const source of ['wrong', 'killed']) {
    clone.write('src/cli.ts', source)
    assert.notEqual(clone.run('build').status, 0)
    assert.equal(clone.read('dist/cli.js'), 'first')
  }
})
