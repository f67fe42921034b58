/**
 * With `FULL=1`, this tries every point. `POINTS=3,4` tries only those, and `CASES` is a pattern for the names.
 * `SHARD=0/8` runs every eighth case.
 */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { shortOrFull } from './length.ts'
import {
  type Accident,
  crashDuringEnd,
  crashInEachRound,
  crashInLastRounds,
  crashInRoundTwo,
  crashOnce,
  failCall,
  failRead,
  warnInRoundTwo,
} from './oracle/accidents.ts'
import { arriveLate, arriveLateAndStall, crashInEvaluation } from './oracle/last-rounds.ts'
import {
  assertCostsOneRound,
  assertEndsWhole,
  assertOneModel,
  assertUnchanged,
  type Outcome,
  play,
} from './oracle/oracle.ts'
import type { Setup } from './oracle/sites.ts'

interface Case extends Setup {
  readonly accident?: Accident
  /** The points that CI tries. */
  readonly sample: readonly number[]
}

/** Longer than the others wait for a member without a connection, but not than they wait for a revealed update. */
const slowScript = { scriptStartMs: 12_000 }
/** Within the shortest wait for a member without a connection. */
const late = { ...slowScript, absenceMs: 5_000 }
/** Beyond that wait, and within two rounds' time. */
const veryLate = { ...slowScript, absenceMs: 13_000, slowestMs: 9_000, accident: crashInRoundTwo }

const large = { isQuantised: true, streams: true, bytesPerMs: 150 }

const cases: Record<string, Case> = {
  'one of two, with local tensors': {
    sites: 2,
    victims: [1],
    hasLocalTensors: true,
    ...late,
    sample: [8, 20],
  },
  'both of two lose power': { sites: 2, victims: [1, 0], crash: 'cutPower', ...late, sample: [7] },
  'one of three, quantised': { sites: 3, victims: [1], isQuantised: true, sample: [0, 9] },
  'one of four, private': { sites: 4, victims: [1], isPrivate: true, ...late, sample: [0, 22] },
  'one of four starts slowly': { sites: 4, victims: [1], loadMs: 2_000, ...slowScript, sample: [1] },
  'one of four, private, opens its learner slowly': {
    sites: 4,
    victims: [1],
    isPrivate: true,
    openMs: 12_000,
    accident: crashInRoundTwo,
    sample: [0],
  },
  'two of four, streaming on slow links': { sites: 4, victims: [1, 2], ...large, ...late, sample: [8] },
  'all of four, with an agreement in each round': {
    sites: 4,
    victims: [1, 0, 2, 3],
    every: 1,
    ...slowScript,
    sample: [20],
  },
  'all of four lose power, and one stays away': {
    sites: 4,
    victims: [1, 0, 2, 3],
    crash: 'cutPower',
    ...veryLate,
    sample: [11],
  },
  'three of seven': { sites: 7, victims: [1, 2, 3], sample: [7, 36] },
  'a call fails': { sites: 4, victims: [1], isQuantised: true, accident: failCall, sample: [12] },
  'a read fails': { sites: 3, victims: [1], isQuantised: true, accident: failRead, sample: [0, 20] },
}

const learn = ['agreement.protocol=learn', 'agreement.rule=median', 'agreement.modelRule=trmean']
const limited = [...learn, 'synchrony.roundLimitMs=1h']
const quantised = [...learn, 'agreement.gradientBits=1', 'agreement.equalModels=true']
const all = [1, 0, 2, 3]
const asInitWrites = { sites: 5, learn: 'mda' } as const

/** Nine rounds cross the end of a block. */
const learnCases: Record<string, Case> = {
  'one of four': { sites: 4, victims: [1], rounds: 9, set: learn, sample: [14] },
  'the slowest of four, with a limit': { sites: 4, victims: [2], set: limited, ...late, sample: [1] },
  'one of four, quantised': {
    sites: 4,
    victims: [1],
    rounds: 9,
    set: quantised,
    isQuantised: true,
    sample: [14],
  },
  'two of four': { sites: 4, victims: [1, 0], set: learn, sample: [8, 40] },
  'all of four lose power': {
    sites: 4,
    victims: all,
    rounds: 5,
    crash: 'cutPower',
    set: learn,
    sample: [20],
  },
  'all of four, with a limit': { sites: 4, victims: all, rounds: 5, set: limited, ...veryLate, sample: [5] },
  'one of three, with f = 0': { sites: 3, victims: [1], set: learn, sample: [8, 39] },
  'two of seven, with several exchanges': {
    sites: 7,
    victims: [1, 2],
    set: [...limited, 'agreement.profile=proven', 'agreement.rule=trmean'],
    sample: [20],
  },
  'one of five loads for a minute, as init writes it': {
    ...asInitWrites,
    victims: [2],
    rounds: 8,
    scriptStartMs: 55_000,
    sample: [13],
  },
  'one of five loads for five minutes, at the end': {
    ...asInitWrites,
    victims: [0],
    scriptStartMs: 300_000,
    accident: crashInLastRounds,
    sample: [16],
  },
}

function* everyPoint(): Generator<number> {
  for (let point = 0; ; point++) yield point
}

/** Of three points in a row, one has a prompt restart, one a slow script, and one a long absence. */
function drawReturn({ scriptStartMs, absenceMs, ...setup }: Setup, point: number): Setup {
  return { ...setup, ...[{}, { scriptStartMs }, { absenceMs }][point % 3] }
}

/** Plays `accident` at each chosen point, and passes the outcome to `check`. */
async function tryPoints(
  t: TestContext,
  { accident, sample, ...setup }: Required<Pick<Case, 'accident'>> & Case,
  check: (outcome: Outcome) => void,
): Promise<void> {
  const chosen = process.env.POINTS?.split(',').map(Number)
  const violations: string[] = []
  let accidents = 0
  for (const point of chosen ?? shortOrFull<Iterable<number>>(sample, everyPoint())) {
    const happened: string[] = []
    await play(drawReturn(setup, point), (stage) => accident(stage, setup, point, happened))
      .then(check)
      .catch((error) => violations.push(`point ${point} (${happened.join('; ')}): ${error.message}`))
    if (happened.length === 0) break
    accidents += happened.length
  }
  t.diagnostic(`${accidents} accidents`)
  assert.ok(violations.length === 0, violations.join('\n'))
  assert.ok(accidents > 0)
}

const [shard, shards = 1] = (process.env.SHARD ?? '0/1').split('/').map(Number)
let declaredCases = 0

/** Call this once for each case. */
function isLeftOut(name: string): boolean {
  return declaredCases++ % shards !== shard || !name.match(process.env.CASES ?? '')
}

for (const [name, setup] of Object.entries(cases))
  test(`a restart changes nothing: ${name}`, { skip: isLeftOut(name) }, async (t) => {
    const undisturbed = await play(setup)
    const check = (outcome: Outcome) => assertUnchanged(setup, outcome, undisturbed)
    check(undisturbed)
    await tryPoints(t, { accident: crashInEachRound, ...setup }, check)
  })

for (const [name, setup] of Object.entries(learnCases))
  test(`a restart costs at most one round of LEARN: ${name}`, { skip: isLeftOut(`LEARN: ${name}`) }, (t) =>
    tryPoints(t, { accident: crashOnce, countsRounds: true, ...setup }, (outcome) =>
      assertCostsOneRound(setup, outcome),
    ),
  )

const shortDeadline = ['synchrony.deadlineMs=2000']
const lateSite = { ...asInitWrites, victims: [2], set: shortDeadline, accident: arriveLate }
const amongSeven = { ...lateSite, sites: 7, learn: 'median' } as const

const lastRoundCases: Record<string, Case & Required<Pick<Case, 'accident'>>> = {
  'one of five is late': { ...lateSite, sample: [18] },
  'the founder is late, in a swarm of 0.11.0': {
    ...lateSite,
    victims: [0],
    learn: undefined,
    set: [
      ...shortDeadline,
      ...['defaults=plain', 'synchrony.late=0', 'training.scriptMomentum=0', 'limits.inlineBytes=65536'],
      ...['agreement.protocol=learn', 'agreement.rule=mda', 'agreement.modelRule=mda'],
    ],
    sample: [12],
  },
  'one of five is late, and then stalls': {
    ...lateSite,
    victims: [1],
    accident: arriveLateAndStall,
    sample: [10],
  },
  'one of five is late in an early end': { ...lateSite, rounds: 9, endsIn: 3, sample: [18] },
  'one of five is late in the measuring round': { ...lateSite, rounds: 5, measures: true, sample: [18] },
  'one of seven is late, beside a silent attacker': { ...amongSeven, hasSilentAttacker: true, sample: [24] },
  'two of seven are late': { ...amongSeven, victims: [1, 3], sample: [16] },
}

for (const [name, setup] of Object.entries(lastRoundCases))
  test(`LEARN ends with one model: ${name}`, { skip: isLeftOut(`one model: ${name}`) }, (t) =>
    tryPoints(t, { countsRounds: true, ...setup }, (outcome) => assertOneModel(setup, outcome)),
  )

const evaluating = { sites: 5, victims: [1, 0, 2, 3, 4], evaluationMs: 20_000 }

const evaluationCases: Record<string, Case> = {
  'under LEARN': { ...evaluating, ...asInitWrites, sample: [2] },
  'under LEARN, after a power cut': { ...evaluating, ...asInitWrites, crash: 'cutPower', sample: [0] },
  'without saved rounds': { ...evaluating, set: ['saveEverySteps=0'], sample: [2] },
}

for (const [name, setup] of Object.entries(evaluationCases))
  test(`a crash of all in the last evaluation changes nothing: ${name}`, {
    skip: isLeftOut(`evaluation: ${name}`),
  }, async (t) => {
    const undisturbed = await play(setup)
    await tryPoints(t, { accident: crashInEvaluation, ...setup }, (outcome) => {
      assert.deepEqual(outcome.trainings, undisturbed.trainings, 'a site has trained again')
      assert.deepEqual(outcome.models, undisturbed.models, 'the final model has changed')
      assertOneModel(setup, outcome)
    })
  })

const withoutMomentum = ['agreement.serverOptimiser=none']
const ending = { sites: 4, rounds: 9, endsIn: 3, measures: true, countsRounds: true, set: withoutMomentum }

/** `mayLack` is how many rounds the accident may cost the model, if the record names them. */
const endingCases: Record<string, Case & { readonly mayLack?: number }> = {
  'all of four lose power': { ...ending, victims: all, crash: 'cutPower', sample: [28, 40] },
  'one of four': { ...ending, victims: [1], sample: [28, 49] },
  'all of four, under LEARN': { ...ending, victims: all, set: learn, mayLack: 1, sample: [28] },
  'one of four, with quantised gradients': {
    ...ending,
    victims: [1],
    set: quantised,
    isQuantised: true,
    sample: [16],
  },
  'all of four, who save nothing': {
    ...ending,
    victims: all,
    set: [...withoutMomentum, 'saveEverySteps=0'],
    mayLack: 3,
    sample: [28],
  },
}

for (const [name, { mayLack = 0, ...setup }] of Object.entries(endingCases))
  test(`an early end keeps its last round: ${name}`, { skip: isLeftOut(`early end: ${name}`) }, (t) =>
    tryPoints(t, { accident: crashDuringEnd, ...setup }, (outcome) => assertEndsWhole(outcome, mayLack)),
  )

const warnedCases: Record<string, Case> = {
  'the fastest of four': { sites: 4, victims: [0], isQuantised: true, rounds: 6, sample: [0] },
  'the slowest of four, under LEARN': {
    sites: 4,
    victims: [2],
    set: limited,
    countsRounds: true,
    sample: [0],
  },
}

for (const [name, setup] of Object.entries(warnedCases))
  test(`a warned site delivers its update: ${name}`, { skip: isLeftOut(`warned: ${name}`) }, (t) =>
    tryPoints(t, { accident: warnInRoundTwo, ...setup }, ({ missing }) =>
      assert.equal(missing.get(2), undefined),
    ),
  )
