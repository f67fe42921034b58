import assert from 'node:assert/strict'
import { test } from 'node:test'
import { openFindings } from '../../../../src/daemon/run/open-findings.ts'
import { Findings, type FindingsRun } from '../../../../src/daemon/status/findings.ts'
import { type Mark, MemberHistories } from '../../../../src/daemon/status/member-history.ts'
import type { LabelCheck } from '../../../../src/data/label-check.ts'
import type { Evaluation } from '../../../../src/model/learner.ts'
import { labelledSchema } from '../../../../src/model/trainer/script-labels.ts'
import { Cleanup } from '../../../../src/util/cleanup.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

/** The member `a` of four with f = 1, to which the others have published these fits. */
function member(fits: number[] = [], run: Partial<FindingsRun> = {}) {
  const peers = ['a', 'b', 'c', 'd']
  const checks = new Map(fits.map((fit, i) => [`${peers[i + 1]}`, { fit, spread: 1, codes: [] as string[] }]))
  const histories = new MemberHistories('a', () => 1)
  const sent: unknown[] = []
  const log: string[] = []
  const findings = new Findings({
    ...{ self: 'a', swarm: () => ({ f: 1, steps: 20 }), members: () => peers, histories, isHonest: true },
    isPrivate: () => false,
    published: { checks, publishCheck: (check) => void sent.push(check) },
  })
  findings.begin({ judgesUpdates: true, onChange: (news) => news && log.push(news.message), ...run })
  const found = () => findings.all.map(({ about, code }) => `${about} ${code.replace('FINDING_', '')}`).join()
  const measure = (result: Partial<Evaluation>, steps = [9, 10]) => {
    for (const step of steps)
      findings.addEvaluation(step, { loss: 1, accuracy: Number.NaN, samples: 100, ...result })
    return found()
  }
  let step = 0
  const train = (peer: string, lengths: number[], mark: Mark = 'counted', size = 100) => {
    for (const length of lengths) {
      histories.addStep(++step, new Map(peers.map((one) => [one, one === peer ? mark : 'counted'])))
      findings.addUpdates(
        step,
        peers.map((one) => (one === peer ? { peer, length, size } : { peer: one, length: 1, size: 100 })),
      )
      findings.review()
    }
    return found()
  }
  return { findings, checks, sent, log, measure, train }
}

function fitting(
  auc: number,
  { spread = 1, count = 1, error = 0.053, worstAuc = auc, records = 120 } = {},
): { labelChecks: LabelCheck[] } {
  const worst = { classes: ['benign', 'malignant'], records, auc: worstAuc, error, spread } as const
  return { labelChecks: [{ records, pairs: { auc, error, spread, count, worst } }] }
}

test('an exchange is told in words once the model has learned, and withdrawn when it is mended', () => {
  const { measure, log, sent } = member()
  assert.equal(measure(fitting(0.2), [1, 2, 5, 6, 7]), '')
  assert.equal(measure(fitting(0.2)), 'a EXCHANGED')
  assert.match(log.join('\n'), /^.*"benign" and "malignant" look swapped here, on 120 samples.*$/)
  assert.deepEqual(sent.at(-1), { fit: 0.2, spread: 1, isChecked: true, codes: ['FINDING_EXCHANGED'] })
  for (const halfLearned of [fitting(0.5), fitting(0.6), fitting(0.9, { worstAuc: 0.4 })])
    assert.equal(measure(halfLearned), 'a EXCHANGED')
  assert.equal(measure(fitting(0.7)), '')
  assert.equal(measure(fitting(0.2), [11]), '', 'one measurement is not enough')
  assert.equal(member().measure(fitting(0.9, { worstAuc: 0.3, count: 4950 })), '', 'one of many pairs')
})

test('a pair that a weak model reverses among ten classes is no finding, and confirms no labels', () => {
  // The figures of a barely trained model on correct MNIST.
  const weak = fitting(0.79, { worstAuc: 0.14, count: 45 })
  const { measure, findings } = member()
  assert.deepEqual([measure(weak), findings.labelCheck], ['', 'inconclusive'])

  assert.equal(member([0.95, 0.95]).measure(weak), 'a EXCHANGED', 'the model is strong elsewhere')
  for (const [auc, worstAuc] of [
    [0.93, 0.14],
    [0.79, 0.02],
    [0.4, 0.14],
  ] as const)
    assert.equal(member().measure(fitting(auc, { worstAuc, count: 45 })), 'a EXCHANGED')
})

test("the others' figures count only if more than f agree", () => {
  assert.equal(member([0.9, 0.9, 0]).measure(fitting(0.5)), 'a UNFIT')
  assert.equal(member([1, 0.6, 0.6]).measure(fitting(0.58)), '')
  assert.equal(member([0.9, 0]).measure(fitting(0.5)), 'a CHANCE', 'a low claim hides nothing')
  assert.equal(member([1]).measure(fitting(0.5)), 'a CHANCE')
  assert.equal(member([0.9, 0.9]).measure(fitting(0.2, { spread: 40 })), 'a SCALE')
  assert.equal(member([0.9]).measure(fitting(0.8, { spread: 40 })), '')
  assert.equal(member([0.9, 0.9]).measure(fitting(0.6, { error: 0.11 })), '', 'too few records')
})

test('a few samples support no comparison with other sites, but can show a reversed pair', () => {
  const after = (records: number) =>
    [{ auc: 0.5 }, { auc: 0.9, spread: 0.05 }, { auc: 0.9, spread: 20 }, { auc: 0 }].map(({ auc, ...rest }) =>
      member([0.99, 0.99]).measure(fitting(auc, { ...rest, records, error: 0.14 })),
    )
  assert.deepEqual(after(18), ['', '', '', 'a EXCHANGED'])
  assert.deepEqual(after(30), ['a UNFIT', 'a SCALE', 'a SCALE', 'a EXCHANGED'])
})

test('a member is told once why its labels were not checked, and the others learn no reason', () => {
  const cases: [string, Partial<Evaluation>, number[]?][] = [
    ['checked', fitting(0.9)],
    ['checked', fitting(0.1)],
    ['no-labels', { accuracy: 0.135 }],
    [
      'one-class',
      {
        labelChecks: [
          labelledSchema.parse({ classes: ['a', 'b'], labels: Array(40).fill(0), scores: Array(80).fill(1) }),
        ],
      },
    ],
    ['few-samples', { labelChecks: [{ records: 200 }] }],
    ['few-samples', fitting(0.9, { records: 18 })],
    ['inconclusive', fitting(0.58)],
    ['inconclusive', fitting(0.9, { worstAuc: 0.1 }), [5, 6]],
  ]
  for (const [state, result, steps] of cases) {
    const told: string[] = []
    const { findings, measure, sent } = member([], { onLabelCheck: (one) => told.push(one) })
    measure(result, steps)
    assert.deepEqual([findings.labelCheck, told.filter((one) => one === state).length], [state, 1])
    assert.partialDeepStrictEqual(sent.at(-1), { isChecked: state === 'checked' })
    assert.ok(!JSON.stringify(sent).includes(state))
  }
})

test('no figure of the training records is published', () => {
  const { measure, sent } = member()
  measure({ labelChecks: [{ records: 3 }, ...fitting(0.99).labelChecks] })
  assert.deepEqual(sent.at(-1), { fit: undefined, spread: undefined, isChecked: true, codes: [] })
})

test('masks are empty only if they are so in all sets', () => {
  const empty = { records: 200, hasEmptyMasks: true } as const
  assert.equal(member().measure({ labelChecks: [{ records: 0 }, empty] }), 'a EMPTY_MASKS')
  assert.equal(member().measure({ labelChecks: [{ records: 203 }, empty] }), '')
})

test("a column's unit is a finding until the data are mended", () => {
  const { findings } = member()
  assert.deepEqual(findings.addDifferences(['Other.', 'Check that all members use the same unit.']), [
    'Other.',
  ])
  assert.equal(findings.all[0]?.code, 'FINDING_UNITS')
  findings.addDifferences([])
  assert.deepEqual(findings.all, [])
})

test('each continuation of a run keeps its findings, and another run does not', async () => {
  await using folder = await makeTemporaryDirectory('medoid-findings-')
  const counts: number[] = []
  // The member misses run 4.
  for (const [run, previousRun] of [['1'], ['2', '1'], ['3', '2'], ['5', '4'], ['6']] as const) {
    const [{ findings }, cleanup] = [member(), new Cleanup()]
    const peer = { data: folder.path, options: {}, log: { warn() {} }, cleanup }
    await openFindings(peer as never, findings, {} as never, {
      run,
      previousRun,
      hasLeftStoredRun: run === '5',
    })
    if (run === '1') findings.addDifferences(['Check that all members use the same unit.'])
    await cleanup.run()
    counts.push(findings.all.length)
  }
  assert.deepEqual(counts, [1, 1, 1, 1, 0])
})

test('without labels, a loss that only rises is a finding, and overfitting is none', () => {
  const after = (early: number, late: Partial<Evaluation>) => {
    const { measure } = member()
    measure({ loss: 1 }, [0])
    measure({ loss: early }, [2])
    return measure(late)
  }
  assert.equal(after(1, { loss: 2 }), 'a WORSE')
  assert.equal(after(1, { loss: 1.2, accuracy: 0.1 }), 'a WORSE')
  assert.equal(after(1, { fromScript: { source: 'evaluation', metrics: { auroc: 0.22 } } }), 'a WORSE')
  assert.deepEqual([after(0.5, { loss: 2 }), after(1, { loss: 2, accuracy: 0.8 })], ['', ''])
})

test('updates name a member that stands still, unless it is small or has not trained', () => {
  const dead = [0.001, 0.1, 0.1, 0.1, 0.1]
  assert.equal(member().train('b', dead), 'b UPDATES')
  assert.equal(member().train('b', dead.with(0, 0.01), 'counted', 17), 'b UPDATES')
  assert.equal(member().train('a', Array(5).fill(100)), 'a UPDATES')
  assert.deepEqual([member().train('b', dead, 'counted', 0.4), member().train('b', dead, 'left')], ['', ''])
})

test('updates within a factor of 20 are usual', () => {
  const after = (ratio: number) => member().train('b', Array(5).fill(ratio))
  assert.deepEqual([1 / 21, 1 / 19, 19, 21].map(after), ['b UPDATES', '', '', 'b UPDATES'])
})

test('a member that began like the others may go on learning after they have converged', () => {
  const after = (ratio: number) => member().train('b', [1, 2, 4, 8, 16, ...Array(5).fill(ratio)])
  assert.deepEqual([50, 500].map(after), ['', 'b UPDATES'])
})

test('a site with 30 times the samples may move 30 times as far', () => {
  const after = (ratio: number) => member().train('b', Array(5).fill(ratio), 'counted', 3000)
  assert.deepEqual([1, 30, 590, 610].map(after), ['', '', '', 'b UPDATES'])
})

test('after a restart, three sound rounds withdraw the findings about updates', () => {
  for (const peer of ['a', 'b']) {
    const before = member()
    const found = before.train(peer, Array(20).fill(100), 'ignored')
    assert.match(found, /UPDATES.*(IGNORED|LEFT_OUT)/)
    const after = member([], { stored: before.findings.state })
    assert.deepEqual([after.train(peer, [1, 1]), after.train(peer, [1])], [found, ''])
  }
})

test('a member may deny an ignored round only if its update was tiny', () => {
  const histories = new MemberHistories('a', () => 1)
  const recorded: Record<string, Mark> = {}
  histories.onMark = (peer, _, mark) => Object.assign(recorded, { [peer]: mark })
  histories.addStep(1, new Map(['still', 'moved'].map((peer) => [peer, 'ignored'])), ['still'])
  for (const peer of ['still', 'moved'])
    histories.hear(peer, { untrained: [[1, 'left']], yours: [], missedYou: 0 })
  assert.deepEqual(recorded, { still: 'left', moved: 'ignored' })
})

test('a member is named if it was ignored in more than two thirds of at least ten steps', () => {
  const after = (peer: string, ignored: number, counted: number) => {
    const { train } = member()
    train(peer, Array(ignored).fill(1), 'ignored')
    return train(peer, Array(counted).fill(1))
  }
  assert.deepEqual(
    [after('a', 7, 3), after('b', 7, 3), after('a', 9, 0), after('a', 8, 4)],
    ['a DAEMON_MOSTLY_IGNORED', 'b LEFT_OUT', '', ''],
  )
})

test('a finding that an attack can cause at an honest member says so', () => {
  const { train, measure, checks, log } = member([0.9, 0.9])
  checks.get('c')?.codes.push('FINDING_EXCHANGED')
  train('b', Array(10).fill(1), 'ignored')
  assert.match(log.join(), /LEFT_OUT.*Ask its operator.*proves no attack.*victim/)
  assert.deepEqual(
    log.splice(0).map((line) => /^FINDING_(\w+).*may be honest/.exec(line)?.[1]),
    ['REPORTED', 'LEFT_OUT'],
  )
  measure(fitting(0.2))
  assert.match(log.join(), /look swapped here.*another member may be attacking the model/)
})

test("a member's word is never quoted, and cannot fill the log", () => {
  const { findings, checks, log } = member([], {
    onWithdrawn: (code, about) => {
      log.push(`no ${code} ${about}`)
    },
  })
  for (let i = 0; i < 20; i++) {
    checks.set('b', {
      fit: 1,
      spread: 1,
      codes: i % 2 ? ['constructor'] : ['Remove c', 'FINDING_EMPTY_MASKS'],
    })
    findings.review()
  }
  const [made = '', withdrawn] = [log[0], 'no FINDING_REPORTED b']
  assert.deepEqual(log, [made, withdrawn, made, withdrawn, made])
  assert.match(made, /^FINDING_REPORTED: The member b reports that its masks look empty\. Ask.*$/)
  assert.deepEqual(findings.all, [])
})

test('labels get no finding before round 8, unless the others publish a good AUC', () => {
  assert.equal(member().measure(fitting(0.2), [6, 7]), '')
  assert.equal(member().measure(fitting(0.2), [7, 8]), 'a EXCHANGED')
  assert.equal(member([0.74, 0.74]).measure(fitting(0.2), [6, 7]), '')
  assert.equal(member([0.76, 0.76]).measure(fitting(0.2), [6, 7]), 'a EXCHANGED')
})

test('a site that the model serves badly learns the remedy for its kind of learner', () => {
  for (const [judgesUpdates, remedy] of [
    [true, /passes validate to medoid\.join\. Local tensors can help/],
    [false, /--baseline or --personalise/],
  ] as const) {
    const { measure, train, log } = member([0.9, 0.9], { judgesUpdates })
    measure(fitting(0.5))
    train('a', Array(10).fill(1), 'ignored')
    const unlabelled = member([], { judgesUpdates })
    unlabelled.measure({ loss: 2.3 }, [0])
    unlabelled.measure({ loss: 6, accuracy: 0.03 })
    const lines = [...log, ...unlabelled.log]
    assert.deepEqual(
      lines.map((line) => line.split(':')[0]),
      ['FINDING_UNFIT', 'DAEMON_MOSTLY_IGNORED', 'FINDING_WORSE'],
    )
    for (const line of lines) assert.match(line, remedy)
  }
})
