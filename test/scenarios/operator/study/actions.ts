/** What the operators of a study do. Each action begins with an empty queue and with all supervisors running. */
import assert from 'node:assert/strict'
import { existsSync, rmSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import fc from 'fast-check'
import type { StudyResults } from '../../../../src/results/dashboard/study/results.ts'
import type { StudyRun } from '../../../../src/study/history.ts'
import { anyMember } from '../actions/action.ts'
import { readJson, readText } from '../files.ts'
import { type Consortium, maxRuns, runFile, shellText, writeScript } from './consortium.ts'
import { expectedState, listAt } from './invariants.ts'

export interface StudyAction<Choice = unknown> {
  readonly choices: fc.Arbitrary<Choice>
  run(study: Consortium, choice: Choice): Promise<unknown>
}

const action = <Choice>(definition: StudyAction<Choice>): StudyAction => definition
const rate = fc.constantFrom(2, -4, 0.5, 4)
const signal = fc.constantFrom<NodeJS.Signals>('SIGTERM', 'SIGKILL', 'SIGINT')

export const addGrid = action({
  choices: fc.record({
    rates: fc.uniqueArray(rate, { minLength: 1, maxLength: 2 }),
    mode: fc.constantFrom('plain', shellText),
  }),
  run: (study, { rates, mode }) => study.add(rates, { mode }),
})

export const addFromModel = action({
  choices: rate,
  async run(study, lr) {
    const earlier =
      study.runs.findLast((run) => expectedState(run) === 'finished' && !run.evaluates) ??
      (await study.add([1]))[0]
    await study.add([lr], { from: earlier?.number })
  },
})

export const addFolds = action({
  choices: rate,
  async run(study, lr) {
    const { life } = study
    const folds = await study.add([lr], { folds: true })
    await study.drain()
    await study.command('list', '--plot', 'folds.svg', '--metric', 'loss')
    const plot = readText(life.member(0).file('folds.svg'))
    for (const { number, heldOut } of folds)
      life.expect(
        plot.includes(`>Run ${number}: ${heldOut?.name}`),
        'the plot has every fold',
        `run ${number}`,
      )
  },
})

export const evaluateModel = action({
  choices: fc.option(anyMember, { nil: undefined, freq: 2 }),
  async run(study, heldOut) {
    const trained = await study.add([1], heldOut === undefined ? {} : { holdOut: study.life.member(heldOut) })
    for (const run of trained) await study.evaluate(run)
  },
})

export const crashAndResume = action({
  choices: rate,
  async run(study, lr) {
    const { life } = study
    await study.add([lr], { mode: 'crashes' })
    await study.add([lr])
    await study.until('a failure pauses the queue', () => existsSync(life.member(0).state('queue.paused')))
    const { isPaused, runs } = await listAt(life, life.member(0))
    const { state } = runs.at(-1) ?? {}
    life.expect(
      isPaused && state === 'queued',
      'a paused queue says so, and starts nothing',
      `${isPaused}, ${state}`,
    )
    await study.command('resume')
  },
})

export const cancelRun = action({
  choices: fc.constantFrom([1], [0], [0, 1]),
  async run(study, places: readonly number[]) {
    const added = await study.getUnderWay([1, 2])
    const cancelled = added.filter((_, place) => places.includes(place))
    await study.command('cancel', ...cancelled.map(({ number }) => `${number}`))
    for (const run of cancelled) {
      run.cancelledWhile = run === added[0] ? 'running' : 'queued'
      await study.until('a cancelled run ends at every site', () => study.hasEnded(run.number))
    }
  },
})

export const restartInRun = action({
  choices: fc.record({ who: anyMember, signal }),
  async run(study, { who, signal }) {
    const { life } = study
    const site = life.member(who)
    for (const run of await study.getUnderWay([1])) run.isDisturbed = true
    await study.stop(site, signal)
    const { state } = (await listAt(life, site)).runs.at(-1) ?? {}
    life.expect(state === 'stopped', 'a stopped site shows no run as running', `${site.name}: ${state}`)
    await study.start(site)
  },
})

/** The operator edits the script while the site is down, and the founder adds a run meanwhile. */
export const editCode = action({
  choices: fc.record({ who: anyMember, signal, isAccepted: fc.boolean() }),
  async run(study, { who, signal, isAccepted }) {
    const site = study.life.member(who)
    const version = study.runs.length + 2
    await study.stop(site, signal)
    writeScript(site, version)
    if (isAccepted) study.frozenVersions.set(site, version)
    await study.add([1])
    await study.start(site, isAccepted ? ['--new-code'] : [])
  },
})

/** The founder returns to a backup that lacks a run. It may queue another one before it hears of that. */
export const restoreFounder = action({
  choices: fc.record({ signal, addsAtOnce: fc.boolean() }),
  async run(study, { signal, addsAtOnce }) {
    const { life } = study
    const founder = life.member(0)
    const [lost = assert.fail()] = await study.add([2])
    await study.drain()
    await study.stop(founder, signal)
    life.transcript.push(`# ${founder.name} restores a backup from before run ${lost.number}`)
    life.search.count('losses', "backup of a study's founder")
    // A run changes nothing outside its folder but the log and the status.
    rmSync(runFile(founder, lost.number), { recursive: true })
    lost.lostAt = founder
    if (addsAtOnce) await study.add([-2])
    await study.start(founder)
    await study.until('a restored founder fetches the run that it has lost', () => {
      const { fetched } = readJson<StudyRun>(runFile(founder, lost.number, 'run.json')) ?? {}
      return fetched?.sites.length === life.members.length - 1
    })
  },
})

/** Each has the words after `study`, and what the refusal must name. */
const mistakes = {
  range: [['add', '--set', 'config.lr=[1, 5]'], 'config.lr'],
  text: [['add', '--set', 'config.mode=a;b'], 'config.mode'],
  rule: [['add', '--set', 'agreement.rule=mean'], 'agreement.rule'],
  surplus: [
    ['add', '--set', `config.lr=[${Array.from({ length: maxRuns + 1 }, (_, i) => i / maxRuns)}]`],
    'study.runs',
  ],
  model: [['add', '--from', '999'], '999'],
  number: [['cancel', '999'], '999'],
} as const

export const mistakeInStudy = action({
  choices: fc.constantFrom(...(Object.keys(mistakes) as (keyof typeof mistakes)[])),
  async run(study, name) {
    const { life } = study
    const [founder, other] = [life.member(0), life.member(1)]
    const [words, named] = mistakes[name]
    const attempts = [
      { site: founder, words: ['study', ...words, '--data', founder.folder], named },
      { site: other, words: ['study', 'add', '--data', other.folder], named: founder.name },
      { site: other, words: study.upWords(other), named: 'STUDY_IN_USE' },
    ]
    for (const { site, words, named } of attempts) {
      const { code, text } = await life.type(site, words)
      life.expect(code !== 0 && text.includes(named), 'a mistake is refused by name', `exit ${code}: ${text}`)
      life.expect(
        !existsSync(runFile(site, study.runs.length + 1)),
        'a mistake queues nothing',
        words.join(' '),
      )
    }
  },
})

export const compareRuns = action({
  choices: anyMember,
  async run(study, who) {
    const { life } = study
    const site = life.member(who)
    await study.add([-1], { mode: shellText })
    await study.drain()
    const text = await life.must(site, ['study', 'list', '--data', site.folder, '--all-sites'])
    const csv = await life.must(site, ['study', 'list', '--data', site.folder, '--csv'])
    for (const run of study.runs) {
      const row = new RegExp(`^${run.number}\\b.*\\b${expectedState(run)}\\b`, 'm')
      life.expect(row.test(text) && row.test(csv), 'text and CSV have every run', `${text}\n${csv}`)
    }
    const means = await life.must(site, [
      'study',
      'list',
      '--data',
      site.folder,
      '--means-csv',
      '--over',
      'config.lr',
    ])
    life.expect(!/(?:^|[,;])"?[=+@]/m.test(csv + means), 'the CSV has no formula', csv + means)

    const open = life.spawn(site, ['open', '--data', site.folder, '--no-browser'])
    const served = (await (await fetch(`${await open.says(/http:\S+/)}results.json`)).json()) as StudyResults
    open.kill('SIGINT')
    const figures = ({ runs }: StudyResults) =>
      runs.map(({ state, sites }) => [state, sites.map(({ result }) => result)])
    const isSame = isDeepStrictEqual(figures(served), figures(await listAt(life, site)))
    life.expect(isSame, 'the dashboard agrees with the list', JSON.stringify(served))
  },
})
