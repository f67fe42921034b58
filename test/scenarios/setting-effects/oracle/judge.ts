/** Runs a trial as a user would: each scenario alone, so that no warning can come from comparing two arms. */

import { makeRun, relabelResult } from '../../../../src/lab/report/runs.ts'
import { tableNotes } from '../../../../src/lab/report/summary.ts'
import { runArm } from '../../../../src/lab/runs/run-arm.ts'
import { checkScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { mergeSections, type Section } from '../../../../src/lab/scenarios/sweep.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
import { harsherVariants } from './bases.ts'
import type { Trial } from './trials.ts'

/**
 * - `effect`: the run has changed.
 * - `said`: the run is the same, and the output says that the value has no effect.
 * - `refused`: medoid has refused the values or the base, with a coded error.
 * - `silent`: the run is the same, and the output does not say so.
 * - `false warning`: the run has changed, although the output says that the value has no effect.
 */
export type Verdict = 'effect' | 'said' | 'refused' | 'silent' | 'false warning'

interface Observation {
  /** Everything that was measured. */
  readonly run: string
  readonly notes: readonly string[]
}

async function observe(settings: Section): Promise<Observation | undefined> {
  try {
    const scenario = checkScenario({ defaults: 'plain', name: 'trial', ...settings })
    const [arm] = scenario.arms
    if (arm === undefined || scenario.arms.length > 1) throw new Error('a trial must have one arm')
    const result = await runArm(arm.settings)
    if (result.outcome === 'refused') return undefined
    const { sentence, standing, attackers, ...measured } = result
    const notes = tableNotes(scenario, [relabelResult(makeRun(arm, arm.settings.seed, ''), result)])
    return { run: JSON.stringify(measured), notes }
  } catch (error) {
    if (isCodedError(error)) return undefined
    throw error
  }
}

const bases = new Map<string, Observation | undefined>()

/** @param triesHarder whether a silent trial is repeated in harsher scenarios */
export async function judge(trial: Trial, triesHarder: boolean): Promise<Verdict> {
  const verdict = await judgeOnce(trial)
  // Some rules need more members than the base has.
  const isOpen =
    verdict === 'silent' || (verdict === 'refused' && trial.subject.startsWith('agreement.rule '))
  if (!isOpen || !triesHarder) return verdict
  for (const variant of harsherVariants) {
    const harsher = (settings: Section) => mergeSections(settings, variant)
    const again = await judgeOnce({
      ...trial,
      base: harsher(trial.base),
      changed: trial.changed.map(harsher),
    })
    if (again === 'effect') return again
  }
  return verdict
}

async function judgeOnce(trial: Trial): Promise<Verdict> {
  const { base, changed } = trial
  const key = JSON.stringify(base)
  if (!bases.has(key)) bases.set(key, await observe(base))
  const before = bases.get(key)
  if (before === undefined) return 'refused'
  let verdict: Verdict = 'refused'
  for (const settings of changed) {
    const after = await observe(settings)
    if (after === undefined) continue
    const isNamed = after.notes.some((note) => namesAsIdle(note, trial.words))
    if (after.run !== before.run) return isNamed ? 'false warning' : 'effect'
    if (isNamed || (trial.subject.startsWith('attack') && after.notes.some(saysAttackIsIdle))) return 'said'
    verdict = 'silent'
  }
  return verdict
}

function namesAsIdle(note: string, words: string): boolean {
  if (note.includes('ATTACK_MODE_IGNORED')) return words === 'parameter mode'

  const [, subjects = ''] = /^warning: (.*?) ha(?:s|ve) no effect/.exec(note) ?? []
  return subjects.split(', ').some((named) => named.replace(/^the | of \S+$/g, '') === words)
}

/** If a whole attack has no effect, neither have its parameters. */
const saysAttackIsIdle = (note: string) =>
  /^warning: the attack .* no effect|ATTACK_(?:DID_NOTHING|CANNOT_POISON)/.test(note)
