// Installs and builds what a clone lacks, for `npm start` and `npm test`. It must run on Node.js 20, without any package.
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const readJson = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'))

const progressEveryMs = 2000
const maxCauseLines = 8
const registryRemedy = 'Check the free disk space and your access to the npm registry (npm ping)'
const logName = 'set-up.log'

/** A signal stops the current step, so that the set-up can clean up before it ends. */
const interruption = new AbortController()

// An installed package has no sources, and lacks nothing.
if (existsSync(join(root, 'src/cli.ts'))) {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort())
  await setUp().catch((error) => {
    console.error(`SETUP_FAILED: ${error.message}`)
    process.exitCode = interruption.signal.aborted ? 130 : 1
  })
}

async function setUp() {
  if (Number.parseInt(process.versions.node, 10) < 20)
    throw new Error(
      `A clone needs Node.js 20 or later, and this is ${process.version}. See https://nodejs.org`,
    )
  const { isBuildCurrent } = await import('./source-digest.js')
  const { lacksNode, pinned } = await import('./node/pinned.js')
  const staging = await import('./stage-dependencies.js')

  // A set-up that was killed has left its stage behind.
  staging.removeStage()
  if (hasDependencies()) {
    if (lacksNode()) await installNode(root)
    if (!isBuildCurrent()) await build()
    return
  }
  try {
    staging.createStage()
    await installDependencies(staging.stage)
    if (pinned !== undefined || lacksNode()) await installNode(staging.stage)
    staging.useStagedDependencies()
    await build()
  } catch (error) {
    // The previous build needs the previous dependencies.
    if (existsSync(join(root, 'dist')) && !isBuildCurrent()) staging.restorePreviousDependencies()
    throw error
  } finally {
    staging.removeStage()
  }
}

function installDependencies(folder) {
  // The user's configuration may omit packages, or insist on the Node.js that only the next step brings.
  const flags = '--include=dev --include=optional --engine-strict=false --no-audit --no-fund'
  return step('Installing the dependencies', `npm ci --ignore-scripts ${flags}`, folder, registryRemedy)
}

function installNode(folder) {
  return step('Installing Node.js 24 in this clone', 'node scripts/node/install.js', folder, registryRemedy)
}

function build() {
  return step('Building medoid', 'npm run --silent prepare', root, 'Correct that')
}

/** npm lists the installed packages in node_modules, once all of them are in place. */
function hasDependencies() {
  // pnpm's installation is the user's own choice.
  if (existsSync(join(root, 'node_modules/.pnpm'))) return true
  const list = 'node_modules/.package-lock.json'
  if (!existsSync(join(root, list))) return false
  const installed = readJson(list).packages
  return Object.entries(readJson('package-lock.json').packages).every(([path, { version, optional }]) => {
    if (path === '' || optional) return true
    return installed[path]?.version === version && existsSync(join(root, path))
  })
}

/** Runs a command, and shows one line of progress. Its output appears only if it fails. */
async function step(title, command, folder, remedy) {
  process.stderr.write(`${title} .`)
  const began = performance.now()
  const progress = setInterval(() => process.stderr.write('.'), progressEveryMs)
  const { code, output } = await run(command, folder)
  clearInterval(progress)
  const isInterrupted = interruption.signal.aborted
  if (code === 0 && !isInterrupted)
    return console.error(` ${Math.round((performance.now() - began) / 1000)} s`)

  console.error(' failed\n')
  if (isInterrupted) throw new Error(`${title} was interrupted. Repeat your command.`)
  const cause = output.split('\n').filter((line) => !/^\s*(?:$|at )/.test(line))
  const lines = [
    `${title} failed:`,
    ...cause.slice(0, maxCauseLines).map((line) => `    ${line}`),
    `${remedy}, and repeat your command.${saveOutput(output) ? ` The whole output is in ${logName}.` : ''}`,
  ]
  throw new Error(lines.join('\n'))
}

function run(command, cwd) {
  const env = { ...process.env, npm_config_loglevel: 'error' }
  const child = spawn(command, { cwd, env, shell: true, stdio: ['ignore', 'pipe', 'pipe'] })
  interruption.signal.addEventListener('abort', () => child.kill())
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text) => {
      output += text
    })
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, output })))
}

/** Returns false if the disk is full, which may be why the step has failed. */
function saveOutput(output) {
  try {
    writeFileSync(join(root, logName), output)
    return true
  } catch {
    return false
  }
}
