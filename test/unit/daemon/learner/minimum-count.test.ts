import assert from 'node:assert/strict'
import { test } from 'node:test'
import sharp from 'sharp'
import { withoutRareClasses } from '../../../../src/daemon/learner/founder-classes.ts'
import { statisticsToSend } from '../../../../src/daemon/learner/script-statistics.ts'
import { MetricMinimum } from '../../../../src/daemon/status/metric-minimum.ts'
import { checkData } from '../../../../src/data/check-data.ts'
import { isUnreported } from '../../../../src/data/common/common-moments.ts'
import { minimumOf, summaryToSend, valueCountsOf } from '../../../../src/data/common/minimum-count.ts'
import { dataSettings } from '../../../../src/data/data-settings.ts'
import { openLocalData } from '../../../../src/data/open-data.ts'
import { combineSummaries, encodeSummary } from '../../../../src/data/shared-facts.ts'
import type { Evaluation } from '../../../../src/model/learner.ts'
import { labelledSchema } from '../../../../src/model/trainer/script-labels.ts'
import { floatArray } from '../../data/private-files.ts'
import { type Files, type Settings, save } from '../../data/saved-files.ts'

function member(chosen?: number) {
  const warnings: string[] = []
  return { warnings, minimum: minimumOf({ n: 2 }, chosen, (one) => void warnings.push(one)) }
}

async function open(files: Files, given: Settings) {
  const samples = dataSettings.parse(given)
  const source = await save(files)
  const data = await openLocalData(samples, source)
  await data.close()
  return { ...data, samples, source }
}

/** Ten rows have a dose and the ward "north". Nine have a troponin value and the ward "attic", and one the class "kuru". */
const rows = Array.from({ length: 40 }, (_, i) =>
  [
    i < 10 ? i : '',
    i < 9 ? 87.25 : 'NA',
    i < 9 ? 'attic' : i < 19 ? 'north' : 'south',
    i === 0 ? 'kuru' : ['flu', 'well'][i % 2],
  ].join(),
)
const openTable = (given: Settings = {}) =>
  open({ 'a.csv': ['dose,troponin,ward,y', ...rows].join('\n') }, { kind: 'table', target: 'y', ...given })

test('a table sends nothing from fewer than ten values, unless the member chooses so', async () => {
  const { summary, train } = await openTable()
  const sentBy = ({ minimum }: ReturnType<typeof member>) =>
    Buffer.from(encodeSummary(summaryToSend(summary, valueCountsOf(train), minimum))).toString()
  const [usual, lowered] = [member(), member(1)]
  const sent = sentBy(usual)
  assert.doesNotMatch(sent, /87\.25|attic|kuru/)
  assert.match(sent, /"dose",4\.5,.*"north"/)
  assert.match(usual.warnings.join(), /withholds .* of "troponin"; .* "attic" in "ward", "kuru" in "y"/)
  assert.match(sentBy(lowered), /87\.25.*attic.*kuru/)
  assert.deepEqual(lowered.warnings, [])
})

test('with data.group, a table sends nothing from fewer than ten patients', async () => {
  // Of 30 patients with 12 rows each, ten are in the north, in two spellings. Only the first row has the last one's id.
  const visits = Array.from({ length: 360 }, (_, row) => {
    const patient = row % 30
    return [
      patient === 29 && row > 29 ? '' : `P${patient}`,
      `Smith ${String.fromCodePoint(0x3b1 + patient)}${patient}`,
      patient < 5 ? 'North' : patient < 10 ? 'north' : patient < 19 ? 'attic' : 'south',
      patient === 0 ? 87.25 : '',
      patient === 0 ? 'kuru' : ['flu', 'well'][patient % 2],
    ].join()
  })
  const files = { 'a.csv': ['patient_id,resident,ward,troponin,y', ...visits].join('\n') }
  const own = await open(files, { kind: 'table', target: 'y', group: 'patient_id' })
  const { minimum, warnings } = member()
  const { terms, numbers } = summaryToSend(own.summary, valueCountsOf(own.train), minimum)
  assert.equal(own.summary.terms.get('resident')?.length, 30)
  assert.deepEqual(terms.get('resident'), [])
  assert.match(`${terms.get('ward')}`, /^north,south$/i)
  assert.ok(isUnreported(numbers.get('troponin') ?? assert.fail()))
  assert.match(warnings.join(), /fewer than 10 patients/)
  assert.deepEqual(withoutRareClasses(own, own, minimum).terms.get('y')?.toSorted(), ['flu', 'well'])
})

test('with data.group, the pictures of one patient do not make a class common', async () => {
  const create = { width: 2, height: 2, channels: 3, background: 'grey' } as const
  const picture = await sharp({ create }).png().toBuffer()
  const paths = Array.from({ length: 10 }, (_, i) => [`flu/f${i}/0.png`, `kuru/k/${i}.png`]).flat()
  const files = Object.fromEntries(paths.map((path) => [path, picture]))
  const { summary, train } = await open(files, { kind: 'images', group: 'folder' })
  const { terms } = summaryToSend(summary, valueCountsOf(train), member().minimum)
  assert.deepEqual([...terms.values()], [['flu']])
})

test('a text sends no rare word, and nine long arrays count as nine values', async () => {
  const { minimum, warnings } = member()
  const text = await open({ 'a.txt': ` Smith${' patient'.repeat(10)}` }, { kind: 'text', tokens: 'words' })
  assert.deepEqual(
    [...summaryToSend(text.summary, valueCountsOf(text.train), minimum).words.keys()],
    [' patient'],
  )
  assert.match(warnings.join(), /1 rare words/)
  const arrays = await open(
    {
      'x.npy': floatArray(
        [9, 50, 50],
        Array.from({ length: 22_500 }, (_, i) => i),
      ),
      'label.npy': floatArray(
        [9],
        Array.from({ length: 9 }, (_, i) => i),
      ),
    },
    { kind: 'arrays', normalise: 'arrays', predict: 'number' },
  )
  const { numbers } = summaryToSend(arrays.summary, valueCountsOf(arrays.train), minimum)
  assert.deepEqual([...numbers.values()].map(isUnreported), [true, true])
})

test('a founder signs no rare class that its swarm file does not list', async () => {
  const own = await openTable()
  const { minimum, warnings } = member()
  assert.deepEqual(withoutRareClasses(own, own, minimum).terms.get('y')?.toSorted(), ['flu', 'well'])
  assert.match(warnings.join(), /"kuru" have fewer than 10 samples.*data\.classes/)
  assert.equal(withoutRareClasses(own, own, member(1).minimum), own.summary)
  const listed = await openTable({ classes: ['flu', 'kuru', 'well'] })
  assert.equal(withoutRareClasses(listed, listed, minimum), listed.summary)
  assert.throws(() => withoutRareClasses(own, own, member(20).minimum), { code: 'DAEMON_UNFIT_DATA' })
})

test("a script's withheld column looks like an empty one, and one without counts gets a warning", () => {
  const own = { columns: ['age', 'troponin', 'empty'], mean: [60, 660.9, 0], std: [12, 573.6, 0] }
  const { minimum, warnings } = member()
  const { numbers } = statisticsToSend({ ...own, count: [200, 2, 0] }, minimum)
  assert.deepEqual([numbers.get('0')?.mean, numbers.get('1')], [60, numbers.get('2')])
  assert.match(warnings.join(), /deviation of "troponin"\./)
  statisticsToSend(own, minimum)
  assert.match(`${warnings[1]}`, /cannot check/)
})

test('the founder of a stored run keeps a rare class that it has signed', async () => {
  const own = await openTable()
  const classesUnder = (classes: string[]) => {
    const stored = JSON.stringify({ data: { classes } })
    return withoutRareClasses(own, own, member().minimum, stored).terms.get('y')?.toSorted()
  }
  for (const signed of [
    ['flu', 'kuru', 'well'],
    ['flu', 'well'],
  ])
    assert.deepEqual(classesUnder(signed), signed)
})

test('metrics on fewer than ten samples are withheld, with one warning', () => {
  const measured = (samples: number): Evaluation => ({ loss: 1, accuracy: 0.5, samples })
  const trained = {
    ...measured(0),
    fromScript: { source: 'training', metrics: {}, trainedSamples: 3 },
  } as const
  const answers = ({ minimum }: ReturnType<typeof member>) => {
    const metrics = new MetricMinimum(minimum)
    return [measured(10), measured(9), trained, measured(0)].map((one) => metrics.allows(one))
  }
  const usual = member()
  assert.deepEqual(answers(usual), [true, false, false, false])
  assert.match(usual.warnings.join('\n'), /^.*withholds .* metrics on 9 samples.*\n.*cannot check.*$/)
  assert.deepEqual(answers(member(1)), [true, true, true, true])
})

test("a script's per-class metrics are withheld if its labels show a rare class", () => {
  const metrics = { brier: 0.1, roc_auc: 0.9, f1_0: 0.8, f1_1: 0.5 }
  const published = (ill: number, ofMasks = {}) => {
    const labels = Array.from({ length: 40 }, (_, i) => Number(i < ill))
    const check = labelledSchema.parse({
      classes: ['well', 'ill'],
      labels,
      scores: labels.flatMap((one) => [0, one]),
      ...ofMasks,
    })
    const result = { step: 1, loss: 1, accuracy: 0.5, samples: 40, metrics }
    const fromScript = { source: 'evaluation', metrics, perClass: ['f1_0', 'f1_1'] } as const
    return new MetricMinimum(member().minimum).withoutRareClasses(result, {
      ...result,
      fromScript,
      labelChecks: [check],
    }).metrics
  }
  assert.deepEqual([published(9), published(10)], [{ brier: 0.1 }, metrics])
  const ofPixels = [undefined, [9, 40], [10, 40]].map((maskCounts) =>
    published(20, { masks: true, maskCounts }),
  )
  assert.deepEqual(ofPixels, [{ brier: 0.1, roc_auc: 0.9 }, { brier: 0.1 }, metrics])
})

test("a built-in model's means over classes are withheld if they describe a few rare cases", () => {
  const metrics = { auc: 1, balancedAccuracy: 1, f1: 1 }
  const published = (...sizes: number[]) => {
    const result = { step: 1, loss: 1, accuracy: 0.5, samples: 200, metrics }
    const figures = { byClass: sizes.map((samples) => ({ samples })) }
    const evaluation = { ...result, figures } as unknown as Evaluation
    return new MetricMinimum(member().minimum).withoutRareClasses(result, evaluation).metrics
  }
  assert.deepEqual([published(199, 1), published(191, 5, 4)], [{}, {}])
  assert.deepEqual([published(190, 10, 0), published(190, 5, 5)], [metrics, metrics])
})

test('a label check is withheld if it compares a class of a few cases', () => {
  const allows = (rare: number) => {
    const figures = { byClass: [{ samples: 190 }, { samples: rare }] }
    return new MetricMinimum(member().minimum).allowsLabelCheck({ figures } as unknown as Evaluation)
  }
  assert.deepEqual([4, 5, 9, 10].map(allows), [true, false, false, true])
})

test('unreadable cells do not count towards the ten values', async () => {
  const { summary, train } = await openTable()
  const columns = train.columns.map((note) => (note.column === 'dose' ? { ...note, odd: 1 } : note))
  const sent = summaryToSend(summary, valueCountsOf({ ...train, columns }), member().minimum)
  assert.ok(isUnreported(sent.numbers.get('dose') ?? assert.fail()))
})

test(`a chosen minimum withholds statistics, categories and the founder's classes`, async () => {
  const own = await openTable()
  for (const n of [1, 4]) {
    const minimum = minimumOf({ n }, 10, () => {})
    const sent = encodeSummary(summaryToSend(own.summary, valueCountsOf(own.train), minimum))
    assert.doesNotMatch(Buffer.from(sent).toString(), /87\.25|attic|kuru/)
    assert.deepEqual(withoutRareClasses(own, own, minimum).terms.get('y')?.toSorted(), ['flu', 'well'])
  }
})

test(`a rare or uncounted column has no effect on the common statistics`, () => {
  const sent = (mean: number, count?: number[]) =>
    statisticsToSend(
      { columns: ['age'], mean: [mean], std: [mean / 10], ...(count && { count }) },
      member(20).minimum,
    )
  const large = [sent(50, [20]), sent(60, [20])]
  for (const small of [sent(81, [19]), sent(81)])
    assert.deepEqual(
      combineSummaries([...large, small], 0, { hasSpread: true }),
      combineSummaries(large, 0, { hasSpread: true }),
    )
})

test('a quantity that counts as classes gets the advice to predict a number, and never to publish its values', async () => {
  const doses = Array.from({ length: 30 }, (_, i) => `${i % 7},${i + 0.25}`)
  const own = await open({ 'a.csv': ['x,y', ...doses].join('\n') }, { kind: 'table', target: 'y' })
  const message = /^(?!.*(?:data\.classes|min-count)).*set data\.predict to number/s
  assert.throws(() => withoutRareClasses(own, own, member().minimum), { message })
  const { findings } = await checkData(own.samples, own.source)
  assert.match(findings.map(({ text }) => text).join(), message)
})
