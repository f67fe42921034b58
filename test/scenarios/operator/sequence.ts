/** Draws, plays and shrinks one sequence of actions. */
import assert from 'node:assert/strict'
import fc from 'fast-check'
import * as absences from './actions/absences.ts'
import * as accidents from './actions/accidents.ts'
import type { Action } from './actions/action.ts'
import * as losses from './actions/losses.ts'
import * as questions from './actions/questions.ts'
import * as runs from './actions/runs.ts'
import * as votes from './actions/votes.ts'
import { begin } from './begin.ts'
import { finish } from './drive.ts'
import { digestOf } from './files.ts'
import { checkNothingLost } from './invariants/nothing-lost.ts'
import { checkOutput } from './invariants/output.ts'
import { checkTrainingKept } from './invariants/training-kept.ts'
import { DeadEnd, type Family, Life, type Search } from './life.ts'
import { type Setup, setups, studySetups, tolerantSetups } from './setup.ts'
import * as inStudy from './study/actions.ts'
import { Consortium } from './study/consortium.ts'
import { checkStudy } from './study/invariants.ts'
import { plainly } from './up-words.ts'

const swarmActions: Record<string, Action> = { ...runs, ...accidents, ...losses, ...votes, ...questions }
/** Four daemons cost much CPU time, so these swarms get only the actions in which one member falls behind the others. */
const tolerantActions: Record<string, Action> = { ...absences, ...losses, interrupt: accidents.interrupt }
export const actions = { ...swarmActions, ...tolerantActions }
export const studyActions: Record<string, inStudy.StudyAction> = { ...inStudy }

type Step = readonly [action: string, choice: unknown]
export interface Sequence {
  readonly setup: Setup
  readonly steps: readonly Step[]
}
export type Outcome = Sequence & Pick<Life, 'violations' | 'transcript' | 'root'>

/** How a sequence begins, takes an action, and ends: in a single swarm, or in a study. */
interface Player {
  begin(): Promise<void>
  take(step: Step): Promise<void>
  end(): Promise<void>
}
type Command = fc.AsyncCommand<Life, { readonly player: Player; readonly taken: Step[] }>

async function checked(life: Life, work: Promise<void>): Promise<void> {
  try {
    await work
  } finally {
    checkNothingLost(life)
    checkTrainingKept(life)
    checkOutput(life)
  }
}

const unknown = (name: string) => assert.fail(`there is no action "${name}"`)

function swarmPlayer(life: Life): Player {
  return {
    begin: () => checked(life, begin(life)),
    take: ([name, choice]) => checked(life, (actions[name] ?? unknown(name)).run(life, choice)),
    // Whatever has happened, the run can still be finished.
    end: () => checked(life, finish(life, plainly)),
  }
}

function studyPlayer(life: Life): Player {
  const study = new Consortium(life)
  const settled = async (work: Promise<unknown>) => {
    try {
      await work
      await study.drain()
      await checkStudy(study)
    } finally {
      checkOutput(life)
    }
  }
  return {
    begin: () => settled(study.begin()),
    take: ([name, choice]) => settled((studyActions[name] ?? unknown(name)).run(study, choice)),
    // Whatever has happened, a further run still finishes.
    end: () => settled(study.add([1])),
  }
}

function commandOf([name, choice]: Step): Command {
  return {
    check: (life) => actions[name]?.isPossible?.(life as Life) ?? true,
    async run(life, { player, taken }) {
      taken.push([name, choice])
      life.search.count('actions', name)
      life.transcript.push(`# ${name}`)
      await player.take([name, choice])
      if (life.violations.has(life.search.target ?? '')) throw new DeadEnd()
    },
    toString: () => name,
  }
}

const anyCommand = (among: Record<string, Action>) =>
  fc.oneof(
    ...Object.entries(among).map(([name, { weight, choices }]) => ({
      weight,
      arbitrary: choices.map((choice) => commandOf([name, choice])),
    })),
  )

const anyStudyCommand = fc.oneof(
  ...Object.entries(studyActions).map(([name, { choices }]) =>
    choices.map((choice) => commandOf([name, choice])),
  ),
)

const upToSix = (command: fc.Arbitrary<Command>) => fc.commands([command], { maxCommands: 6, size: 'max' })

const families: Record<Family, [fc.Arbitrary<Iterable<Command>>, fc.Arbitrary<Setup>]> = {
  swarm: [upToSix(anyCommand(swarmActions)), setups],
  tolerant: [fc.array(anyCommand(tolerantActions), { minLength: 1, maxLength: 2 }), tolerantSetups],
  study: [upToSix(anyStudyCommand), studySetups],
}

async function play(search: Search, setup: Setup, commands: Iterable<Command>): Promise<Outcome> {
  await using life = new Life(search, setup)
  const { kind, members, folder, release, habits = [], encoding, saveEverySteps } = setup
  for (const trait of [
    kind,
    `n=${members}`,
    `f=${setup.f ?? 0}`,
    `folder:${folder}`,
    ...(release ? [`upgrade:${release}`] : []),
  ])
    search.count(setup.isStudy ? 'studies' : 'swarms', trait)
  for (const habit of habits) search.count('scripts', habit)
  if (encoding !== undefined) search.count('encodings', encoding)
  if (saveEverySteps !== undefined) search.count('checkpoints', `saveEverySteps=${saveEverySteps}`)
  const steps: Step[] = []
  const player = setup.isStudy ? studyPlayer(life) : swarmPlayer(life)
  try {
    await player.begin()
    await fc.asyncModelRun(() => ({ model: life, real: { player, taken: steps } }), commands)
    await player.end()
  } catch (error) {
    life.expect(
      error instanceof DeadEnd,
      'the test can read all files and answers',
      `${(error as Error).stack}`,
    )
  }
  return { setup, steps, violations: life.violations, transcript: life.transcript, root: life.root }
}

export const replay = (search: Search, { setup, steps }: Sequence) =>
  play(search, setup, steps.map(commandOf))

/** Plays the sequence of a seed. If it fails, tries up to `shrinks` simpler ones that must violate the same invariant. */
export async function explore(search: Search, seed: number, shrinks: number): Promise<Outcome> {
  let simplest: Outcome | undefined
  let target = search.target
  let tries = 0
  const property = fc.asyncProperty(...families[search.familyOf(seed)], async (drawn, setup) => {
    if (tries++ > shrinks) return true
    const outcome = await play(simplest ? { ...search, target, count() {} } : search, setup, drawn)
    target ??= [...outcome.violations.keys()][0]
    const fails = outcome.violations.has(target ?? '')
    if (fails || simplest === undefined) simplest = outcome
    return !fails
  })
  // Neighbouring seeds of fast-check begin with similar numbers.
  const mixed = Number.parseInt(digestOf(`${seed}`).slice(0, 7), 16)
  const { errorInstance } = await fc.check(property, {
    seed: mixed,
    numRuns: 1,
    unbiased: true,
    endOnFailure: shrinks === 0,
  })
  if (simplest === undefined) throw errorInstance
  return simplest
}
