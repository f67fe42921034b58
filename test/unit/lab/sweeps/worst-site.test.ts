/** No mean over sites or seeds may hide a site. The results are made up, so the expected figures can be read off. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawSweep } from '../../../../src/lab/report/pictures.ts'
import { selectRuns } from '../../../../src/lab/report/runs.ts'
import { summarise, summaryCsv } from '../../../../src/lab/report/summary.ts'
import type { FinalMeasurement, RunResult, SiteMeasurement } from '../../../../src/lab/results.ts'
import { defineScenario, type Scenario, type ScenarioInput } from '../../../../src/lab/scenarios/scenario.ts'
import { comparisonPresentation } from '../../../../src/lab/sweeps/compare.ts'
import { siteFiles } from '../../../../src/lab/sweeps/sites/site-files.ts'
import { siteNoteLines } from '../../../../src/lab/sweeps/sites/site-notes.ts'
import { siteTableLines } from '../../../../src/lab/sweeps/sites/site-tables.ts'
import { sitesByArm } from '../../../../src/lab/sweeps/sites/sweep-sites.ts'
import { SweepSource } from '../../../../src/lab/sweeps/sweep-source.ts'

type Figures = Partial<Omit<SiteMeasurement, 'site'>>

function scenarioWith(input: Partial<ScenarioInput> = {}): Scenario {
  return defineScenario({
    defaults: 'plain',
    name: 'sites',
    n: 4,
    f: 1,
    attack: 'none',
    trainer: 'node train.ts',
    outsideProof: true,
    ...input,
  })
}

/** @param mean the figures of the run. Only its sites are under test */
function resultOf(
  arm: number,
  seed: number,
  sites: readonly Figures[],
  mean: Partial<FinalMeasurement> = {},
): RunResult {
  const bySite = sites.map((figures, i) => ({ site: i + 1, loss: null, accuracy: null, ...figures }))
  return {
    ...{
      digest: `${arm} ${seed}`,
      arm,
      label: '',
      seed,
      outcome: 'done',
      sentence: null,
      standing: 'proven',
    },
    final: { loss: null, accuracy: null, leastAccuracy: null, spread: 0, bySite, ...mean },
    ...{ curve: [], steps: 1, unprovenRounds: 0, fallbackRounds: 0, refusedSteps: 0 },
    ...{ contraction: { gradient: null, model: null }, work: null, virtualMs: 0, traceHash: null },
  }
}

/** Returns the result as releases up to 0.11.0 stored it. */
function asStored(result: RunResult): RunResult {
  const { bySite = [], ...final } = result.final ?? assert.fail()
  return {
    ...result,
    final: { ...final, byMember: bySite.map(({ loss, accuracy }) => ({ loss, accuracy })) },
  }
}

const accuracies = (...values: (number | null)[]): Figures[] => values.map((accuracy) => ({ accuracy }))
const losses = (...values: (number | null)[]): Figures[] => values.map((loss) => ({ loss }))

function printed({ arms }: Scenario, ...results: RunResult[]): string {
  const sites = sitesByArm(arms, results)
  return [...siteTableLines(sites), ...siteNoteLines(sites)].join('\n').replace(/ {2,}/g, '|')
}

const twoSeeds = scenarioWith({ seed: [1, 2] })

/** Peer 3 is the worst on average, with 0.55 against 0.6, but peer 2 has the worst single result. */
const unevenSeeds = [
  resultOf(1, 1, accuracies(0.9, 0.9, 0.55, 0.85), { accuracy: 0.8 }),
  resultOf(1, 2, accuracies(0.9, 0.3, 0.55, 0.85), { accuracy: 0.65 }),
]

test('the worst site is that of the worst seed, and one sentence gives the remedies', () => {
  const [summary] = summarise(twoSeeds, unevenSeeds)
  assert.deepEqual(summary?.worstSite, {
    accuracy: { site: 2, name: 'peer 2', seed: 2, value: 0.3 },
    loss: null,
  })
  assert.deepEqual(summary?.sites?.[1]?.accuracy, { mean: 0.6, least: 0.3, most: 0.9 })

  const text = printed(twoSeeds, ...unevenSeeds)
  assert.match(text, /\|0\.725\|0\.3 \(peer 2, seed 2\)$/m)
  assert.match(
    text,
    /^The model is far worse at peer 2 and peer 3 .* 0\.3 at peer 2 against their median of 0\.85, in arm 1 with seed 2.*`validate`.*`local` tensors\.$/m,
  )
})

test('the worst site of a regression has the highest loss', () => {
  const text = printed(scenarioWith(), resultOf(1, 1, losses(0.1, 0.08, 2.3, 0.12), { loss: 0.65 }))
  assert.match(text, /\|0\.65\|2\.3 \(peer 3\)$/m)
  assert.match(text, /far worse at peer 3 than/)
})

test('small gaps, and those that few test samples explain, get no advice', () => {
  const withSamples = (samples: number) =>
    accuracies(0.8, 0.6, 0.8, 0.8).map((site) => ({ ...site, samples }))
  const isAdvised = (sites: Figures[]) => printed(scenarioWith(), resultOf(1, 1, sites)).includes('far worse')
  // Three standard errors are 3 * sqrt(0.8 * 0.2 / samples): 0.27 for 20 samples, and 0.06 for 400.
  assert.deepEqual([withSamples(20), withSamples(400)].map(isAdvised), [false, true])
  assert.equal(isAdvised(accuracies(0.8, 0.75, 0.82, 0.85)), false)
  assert.equal(isAdvised(losses(0.1, 0.15, 0.1, 0.1)), false)
  assert.equal(isAdvised(losses(-0.1, 0.1, -0.1, -0.2)), false)
})

test('a site without a value is the worst, and hides no other', () => {
  const text = printed(scenarioWith(), resultOf(1, 1, accuracies(0.9, 0.1, null, 0.9)))
  assert.match(text, /\|no value \(peer 3\)$/m)
  assert.match(text, /^warning: arm 1: peer 3 reported no finite accuracy/m)
  assert.match(text, /far worse at peer 2 than/)
})

test('an arm with a diverged seed has no worst site, but its other seeds still name an odd site', () => {
  const results = [
    ...unevenSeeds.slice(1),
    { ...resultOf(1, 1, []), outcome: 'diverged', final: null } as const,
  ]
  assert.equal(summarise(twoSeeds, results)[0]?.worstSite, undefined)
  assert.match(printed(twoSeeds, ...results), /^The model is far worse at peer 2 [^\n]*$/)
})

test('a site that attacks in another arm is in no table, but is named if the model fails it while it is honest', async () => {
  const scenario = scenarioWith({ attack: ['none', 'sign-flip', 'alie'] })
  const results = [
    resultOf(1, 1, accuracies(0.9, 0.85, 0.9, 0.1), { accuracy: 0.88 }),
    resultOf(2, 1, accuracies(0.9, 0.9, 0.3), { accuracy: 0.7 }),
    resultOf(3, 1, accuracies(0.5, 0.6, 0.7), { accuracy: 0.6 }),
  ]
  const text = printed(scenario, ...results)
  assert.match(text, /^1\|none\|0\.88\|0\.85 \(peer 2\)$/m)
  assert.match(text, /^The tables leave out peer 4, .* its accuracy is 0\.1\.$/m)
  assert.match(text, /far worse at peer 4 than/)

  const [csv] = await siteFiles(scenario, results)
  assert.deepEqual(csv?.content.match(/^.*peer 4.*$/gm), ['1,none,1,4,peer 4,false,,0.1,'])
  const worst = (await drawSweep(scenario, results)).find(({ name }) => name === 'worst')
  assert.match(worst?.svg ?? '', /0\.600 \(site 3: 0\.300\)/)
})

test("a script's own metric shows both ends, unless its direction is known", () => {
  const sites = [0.9, 0.2, 0.8, 0.85].map((value) => ({
    metrics: { dice: value, wer: value, train_loss: value },
  }))
  const text = printed(scenarioWith(), resultOf(1, 1, sites, { metrics: { dice: 0.6875, wer: 0.6875 } }))
  assert.match(text, /mean dice\|worst site\n.*\|0\.6875\|0\.2 \(peer 2\)$/m)
  assert.match(text, /mean wer\|lowest site\|highest site\n.*\|0\.2 \(peer 2\)\|0\.9 \(peer 1\)$/m)
  assert.match(text, /\(dice 0\.2 against/)
  assert.doesNotMatch(text, /train_loss/)
})

test('sites with one test set and one model add no line, file or column', async () => {
  const equal = [1, 2].map((seed) => resultOf(1, seed, accuracies(...Array(4).fill(seed / 4))))
  assert.equal(printed(twoSeeds, ...equal), '')
  assert.deepEqual(await siteFiles(twoSeeds, equal), [])
  assert.match(summaryCsv(summarise(twoSeeds, equal)), /,honest_seen\n/)
  assert.match(
    summaryCsv(summarise(twoSeeds, unevenSeeds)),
    /,honest_seen,worst_accuracy,.*\n.*,0\.3,2,2,,,\n/,
  )
})

test('stored results of earlier releases get their sites from the settings, or say that they have none', () => {
  assert.equal(printed(twoSeeds, ...unevenSeeds.map(asStored)), printed(twoSeeds, ...unevenSeeds))

  const threeSites = asStored(resultOf(1, 1, accuracies(0.9, 0.85, 0.9)))
  assert.match(
    printed(scenarioWith({ crashes: [{ members: [0], atMs: 1 }] }), threeSites),
    /0\.85 \(peer 3\)/,
  )

  const withServer = defineScenario({
    defaults: 'plain',
    ...{ name: 'server', n: 4, f: 1, attack: 'none', task: { datasets: ['a', 'b', 'c', 'd'] } },
    agreement: { protocol: 'aggregathor', rule: 'median' },
  })
  assert.match(
    printed(withServer, asStored(resultOf(1, 1, accuracies(0.8)))),
    /^An earlier release .* arm 1 .* --rerun/,
  )
})

test("a data set's name stays text in a spreadsheet, and the table within 100 columns", async () => {
  const long = `=${'folder/'.repeat(20)}b.csv`
  const scenario = scenarioWith({ task: { datasets: ['a', long, 'c', 'd'] } })
  const results = [resultOf(1, 1, accuracies(0.9, 0.1, 0.9, 0.9))]
  assert.match((await siteFiles(scenario, results))[0]?.content ?? '', /,2,'=folder/)
  assert.ok(siteTableLines(sitesByArm(scenario.arms, results)).every(({ length }) => length <= 100))
})

test("a comparison's Markdown, heatmap and JSON have the worst site", async () => {
  const { files } = await comparisonPresentation.files(twoSeeds, unevenSeeds)
  const contentOf = (name: string) => files.find((file) => file.name === name)?.content ?? ''
  assert.match(contentOf('comparison.md'), /\| 0\.725 \| 0\.3 \(peer 2, seed 2\) \|/)
  assert.match(contentOf('accuracy-f1.svg'), /site 2: 0\.300/)
  assert.match(
    JSON.stringify(comparisonPresentation.json(twoSeeds, unevenSeeds)),
    /"worstSite":.*"value":0\.3/,
  )
})

test('the page has the worst site of the runs that have ended', () => {
  const runs = selectRuns(twoSeeds, '')
  const source = new SweepSource('sites', '', runs)
  const shown = runs.map((run, i) => {
    source.end(run, { result: unevenSeeds[i] ?? assert.fail() })
    const { state } = source.sample()
    const [arm] = state.kind === 'sweep' ? state.arms : []
    return [arm?.figures["Worst site's accuracy"], arm?.notes[1]]
  })
  assert.deepEqual(shown, [
    [0.55, 'worst site: peer 3'],
    [0.3, 'worst site: peer 2, seed 2'],
  ])
})
