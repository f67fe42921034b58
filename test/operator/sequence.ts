/** Draws, plays and shrinks one sequence of actions. */
import assert from 'node:assert/strict'
import fc from 'fast-check'
import * as accidents from './actions/accidents.ts'
import type { Action } from './actions/action.ts'
import * as questions from './actions/questions.ts'
import * as runs from './actions/runs.ts'
import * as votes from './actions/votes.ts'
import { begin } from './begin.ts'
import { finish } from './drive.ts'
import { digestOf } from './files.ts'
import { checkNothingLost } from './invariants/nothing-lost.ts'
import { checkOutput } from './invariants/output.ts'
import { DeadEnd, Life, type Search } from './life.ts'
import { type Setup, setups } from './setup.ts'
import { plainly } from './up-words.ts'

export const actions: Record<string, Action> = { ...runs, ...accidents, ...votes, ...questions }

type Step = readonly [action: string, choice: unknown]
export interface Sequence {
  readonly setup: Setup
  readonly steps: readonly Step[]
}
export type Outcome = Sequence & Pick<Life, 'violations' | 'transcript' | 'root'>
/** Its second argument collects the steps that were taken. */
type Command = fc.AsyncCommand<Life, Step[]>

async function checked(life: Life, work: Promise<void>): Promise<void> {
  try {
    await work
  } finally {
    checkNothingLost(life)
    checkOutput(life)
  }
}

function commandOf([name, choice]: Step): Command {
  const action = actions[name] ?? assert.fail(`there is no action "${name}"`)
  return {
    check: (life) => action.isPossible?.(life as Life) ?? true,
    async run(life, taken) {
      taken.push([name, choice])
      life.search.count('actions', name)
      life.transcript.push(`# ${name}`)
      await checked(life, action.run(life, choice))
      if (life.violations.has(life.search.target ?? '')) throw new DeadEnd()
    },
    toString: () => name,
  }
}

const anyCommand = fc.oneof(
  ...Object.entries(actions).map(([name, { weight, choices }]) => ({
    weight,
    arbitrary: choices.map((choice) => commandOf([name, choice])),
  })),
)

async function play(search: Search, setup: Setup, commands: Iterable<Command>): Promise<Outcome> {
  await using life = new Life(search, setup)
  const { kind, members, folder, release, habits = [] } = setup
  for (const trait of [kind, `n=${members}`, `folder:${folder}`, ...(release ? [`upgrade:${release}`] : [])])
    search.count('swarms', trait)
  for (const habit of habits) search.count('scripts', habit)
  const steps: Step[] = []
  try {
    await checked(life, begin(life))
    await fc.asyncModelRun(() => ({ model: life, real: steps }), commands)
    // Whatever has happened, the run can still be finished.
    await checked(life, finish(life, plainly))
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
  const commands = fc.commands([anyCommand], { maxCommands: 6, size: 'max' })
  const property = fc.asyncProperty(commands, setups, async (drawn, setup) => {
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
