/**
 * The first recipe on each protocol's page learns MNIST. Its `medoid init` runs as printed, and the simulator then runs the
 * swarm file that it has written, in place of the daemons of `medoid up`.
 */
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Command } from 'commander'
import { declareInit } from '../../../src/cli/swarm/declare.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { readScenarioFile } from '../../../src/lab/sweeps/scenario-file.ts'
import { protocolTable } from '../../../src/protocols/protocol-table.ts'
import { Screen } from '../../../src/util/terminal/terminal.ts'
import { type Page, pageOf, protocolPagePath, section, shellCommands } from '../../harness/markdown.ts'

/** On all 10,000 test images. Guessing reaches 0.1. */
const minAccuracy = 0.85

/** The only recipes that the test shortens, each with the option that it adds to `medoid init`. */
const shortened: Readonly<Record<string, readonly string[]>> = {
  learn: ['--set', 'training.steps=60'],
}

const pageNames = new Set(Object.entries(protocolTable).map(([name, { page }]) => page ?? name))

for (const name of pageNames)
  test(`the first recipe of ${protocolPagePath(name)} reaches an accuracy of ${minAccuracy}`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'medoid-recipe-'))
    t.after(() => rm(directory, { recursive: true }))
    const { initOptions, outsideProof } = firstRecipe(pageOf(protocolPagePath(name)))
    await runInit(directory, [...initOptions, ...(shortened[name] ?? [])])

    const path = join(directory, 'scenario.yaml')
    // Evaluations during the run do not change the model.
    const evaluation = { everySteps: 0 }
    await writeFile(path, JSON.stringify({ name: 'recipe', swarm: 'swarm.yaml', outsideProof, evaluation }))
    const { scenario } = await readScenarioFile(path)
    const [arm = assert.fail('the scenario has no arm')] = scenario.arms
    const { outcome, sentence, final } = await runArm(arm.settings)

    assert.equal(outcome, 'done', sentence ?? '')
    t.diagnostic(`accuracy ${final?.accuracy}`)
    assert.ok(Number(final?.accuracy) >= minAccuracy, `the accuracy is ${final?.accuracy}`)
  })

/** protocol-pages.test.ts checks that each recipe begins with `init`. */
function firstRecipe(page: Page): { initOptions: string[]; outsideProof: boolean } {
  const [init = '', ...others] = shellCommands({ ...page, ...section(page, 'Try it') })
  const up = others.find((command) => command.startsWith('medoid up ')) ?? assert.fail('the recipe has no up')
  const words = (init.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''))
  return {
    initOptions: words.slice(words.indexOf('swarm.yaml') + 1),
    outsideProof: up.endsWith(' --outside-proof'),
  }
}

/** Runs `medoid init swarm.yaml` with the parser of the command line. */
async function runInit(directory: string, options: readonly string[]): Promise<void> {
  const program = new Command().exitOverride()
  const ignore = () => {}
  declareInit(program, {
    screen: new Screen(process.stdout),
    print: ignore,
    signal: new AbortController().signal,
    setExitCode: ignore,
    setGraceMs: ignore,
    outliveOutput: ignore,
  })
  const words = ['init', join(directory, 'swarm.yaml'), '--data', directory, ...options]
  await program.parseAsync(words, { from: 'user' })
}
