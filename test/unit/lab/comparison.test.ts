import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareSystems } from '../../../src/lab/report/comparison.ts'
import { drawComparison } from '../../../src/lab/report/comparison-pictures.ts'
import { selectRuns } from '../../../src/lab/report/runs.ts'
import type { RunResult } from '../../../src/lab/results.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'
import { comparisonLines, comparisonMarkdown } from '../../../src/lab/sweeps/compare.ts'

/** A scenario whose runs have the accuracy `accuracyOf`, except for the changes that `given` returns for an arm. */
function comparison(
  input: Omit<ScenarioInput, 'name'>,
  given: (arm: number) => Partial<RunResult> | undefined = () => ({}),
) {
  const scenario = defineScenario({
    defaults: 'plain',
    name: 'x',
    n: 11,
    f: 1,
    training: { steps: 20 },
    ...input,
  })
  const results = selectRuns(scenario, '').flatMap(({ digest, arm, seed }): RunResult[] => {
    const own = given(arm.number)
    if (own === undefined) return []
    const accuracy = accuracyOf(arm.number)
    const result: RunResult = {
      digest,
      arm: arm.number,
      label: arm.label,
      seed,
      outcome: 'done',
      sentence: null,
      standing: 'proven',
      final: { loss: 1 - accuracy, accuracy, leastAccuracy: accuracy, spread: 0 },
      curve: [],
      steps: 20,
      unprovenRounds: 0,
      fallbackRounds: 0,
      refusedSteps: 0,
      contraction: { gradient: null, model: null },
      work: { gradients: 220, messages: 80, bytes: 25e6, mostMessages: 90, mostBytes: 3e7 },
      virtualMs: 1500,
      traceHash: '0',
    }
    return [{ ...result, ...own }]
  })
  return { scenario, points: compareSystems(scenario, results) }
}

const accuracyOf = (arm: number) => arm / 100

const namesIn = ({ points }: ReturnType<typeof comparison>) =>
  points.flatMap(({ systems }) => systems.map(({ system }) => system))

/** The accuracy of each arm, as printed in cells. */
const shownIn = ({ points }: ReturnType<typeof comparison>) =>
  points
    .flatMap(({ systems }) => systems.flatMap(({ cells }) => cells))
    .flatMap((cell) => (cell?.kind === 'done' ? [cell.accuracy] : []))
    .toSorted()

for (const [what, input, names] of [
  [
    'that differ in what no protocol uses and in the task',
    {
      attack: ['none', 'ipm'],
      task: { data: 'quadratic', apart: [0.1, 0.2] },
      agreement: { protocol: 'monna', modelRule: ['trmean', 'median'] },
    },
    ['monna, apart=0.1', 'monna, apart=0.1 (2)', 'monna, apart=0.2', 'monna, apart=0.2 (2)'],
  ],
  [
    'with one label',
    {
      attack: ['none', 'ipm'],
      arms: [
        {
          label: 'AggregaThor',
          agreement: {
            protocol: ['aggregathor:lossy=yes', 'aggregathor:lossy=yes,fill=stale'],
            rule: ['krum', 'median'],
          },
        },
      ],
    },
    [
      'AggregaThor, aggregathor:lossy=yes, krum',
      'AggregaThor, aggregathor:lossy=yes, median',
      'AggregaThor, aggregathor:lossy=yes,fill=stale, krum',
      'AggregaThor, aggregathor:lossy=yes,fill=stale, median',
    ],
  ],
  [
    'that use either rule, both or none',
    { agreement: { protocol: ['aggregathor', 'rpel', 'draco', 'learn'], modelRule: ['trmean', 'median'] } },
    [
      'aggregathor, arc>caf',
      'aggregathor, arc>caf (2)',
      'rpel, trmean',
      'rpel, median',
      'draco',
      'draco (2)',
      'learn, arc>caf, modelRule=trmean',
      'learn, arc>caf, modelRule=median',
    ],
  ],
  [
    'that are alike, but for their seeds or in nothing',
    { arms: [{ attack: ['none', 'ipm', 'ipm'] }, { seed: [7, 8] }] },
    ['learn, arc>caf, seed=1', 'learn, arc>caf, seed=1 (2)', 'learn, arc>caf, seed=7'],
  ],
] as const satisfies readonly (readonly [string, Omit<ScenarioInput, 'name'>, readonly string[]])[])
  test(`the tables have a cell for every arm, and row labels name only the settings that differ: arms ${what}`, () => {
    const all = comparison({ outsideProof: true, ...input })
    assert.deepEqual(namesIn(all), names)
    const { arms } = all.scenario
    assert.deepEqual(shownIn(all), arms.map(({ number }) => accuracyOf(number)).toSorted())
  })

test('each f has its own table, and labels omit n if it only differs between tables', () => {
  const arms = [
    { label: 'DRACO', n: 9, f: 1 },
    { label: 'DRACO', n: 10, f: 2 },
  ]
  assert.deepEqual(namesIn(comparison({ arms })), ['DRACO', 'DRACO'])
})

test('arms that did not run have no row', () => {
  const some = comparison({ n: [11, 12] }, (arm) => (arm === 1 ? {} : undefined))
  assert.deepEqual(namesIn(some), ['learn, arc>caf'])
})

const table = (markdown: string) =>
  markdown
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .map((line) => line.split(' | '))

test('a row shows whether its system is proven, and a note below the table gives the reason if it is not', () => {
  const { points } = comparison({
    outsideProof: true,
    arms: [
      { label: 'proven' },
      { label: 'not', agreement: { protocol: 'ps-average' } },
      { label: 'not at all', n: 2, agreement: { protocol: 'learn', rule: 'krum' } },
    ],
  })
  const page = comparisonMarkdown(points)
  const standings = table(page).map((cells) => cells[2])
  assert.deepEqual(standings, ['standing', '---', 'proven', 'outside the proof', 'refused'])
  assert.match(page, /^- not: outside the proof: AGREEMENT_NOTHING_PROVEN: .*no defence/m)
})

test('a row has the number of steps taken, and a note below the table has the refused ones', () => {
  const lost = { outcome: 'diverged', final: null, sentence: 'beyond all numbers' } as const
  const { points } = comparison(
    { attack: ['none', 'ipm', 'alie'], arms: [{ label: 'a' }, { label: 'b' }] },
    (arm) => {
      if (arm === 2) return { ...lost, steps: 7 }
      // Three refused steps at each of the eleven honest members.
      if (arm === 1) return { refusedSteps: 33 }
      return arm > 3 ? { ...lost, steps: arm } : {}
    },
  )
  const lines = comparisonLines(points)
  const rows = lines.filter((line) => /^ {2}[ab] /.test(line)).map((line) => line.split(/ {2,}/).slice(1))
  assert.deepEqual(rows[0]?.slice(0, 7), ['a', '11', 'proven', '0.010', 'diverged at 8', '0.030', '20'])
  assert.deepEqual(rows[1]?.slice(3, 7), ['diverged at 5', 'diverged at 6', 'diverged at 7', '4 of 20'])
  assert.equal(rows[1]?.[7], '220')
  assert.deepEqual(rows[3]?.slice(0, 4), ['b', '80', '25 MB', '30 MB'], 'a second table continues the row')
  assert.ok(lines.includes('  a, nobody attacking: 3 of 20 rounds refused, which left the model unchanged'))
})

test('a comparison and its charts describe the network to which the virtual times belong', async () => {
  const network = { latency: 'constant', latencyMs: 20, bytesPerSecond: 12.5e6, loss: 0.01 } as const
  const { scenario, points } = comparison({ network, workMs: 5 })
  const links =
    'links of 20 ms, 12.5 MB/s on each, 1 % lost and repeated after 200 ms; each computation takes 5 ms'
  assert.match(comparisonMarkdown(points), new RegExp(`^Virtual time: ${links}\\.$`, 'm'))
  assert.ok(comparisonLines(points).includes(`  virtual time: ${links}`))
  const pictures = await drawComparison(scenario, points)
  assert.deepEqual(
    pictures.map(({ name }) => name),
    ['accuracy-f1', 'traffic-f1', 'time-f1'],
  )
  const text = (pictures[2]?.svg ?? '').replace(/<[^>]*>/g, ' ').replace(/\s+/g, ' ')
  assert.match(text, /Under links of 20 ms, 12\.5 MB/)
  const apart = comparison({ network: { latencyMs: [5, 50] } })
  assert.deepEqual(namesIn(apart), ['learn, arc>caf, latencyMs=5', 'learn, arc>caf, latencyMs=50'])
  assert.equal(apart.points[0]?.links, undefined)
})

test('the chart of errors has a row for each system, with dots, notes on failed runs, and a star if the system is outside the proof', async () => {
  const { scenario, points } = comparison(
    { attack: ['none', 'ipm', 'alie'], outsideProof: true, agreement: { protocol: ['learn', 'ps-average'] } },
    (arm) => (arm === 3 ? { outcome: 'stalled', final: null, steps: 3 } : {}),
  )
  const pictures = await drawComparison(scenario, points)
  const svg = pictures.find(({ name }) => name === 'error-f1')?.svg ?? ''
  assert.match(svg, /error rate: 1; group: learn, arc&gt;caf; series: ipm/)
  assert.match(svg, />stalled</)
  assert.match(svg, />ps-average \*</)
  assert.match(svg, /\* outside the proof/)
})
