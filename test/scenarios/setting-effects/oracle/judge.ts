/** Runs a trial as a user would: each scenario alone, so that no warning can come from comparing two arms. */
import { tableNotes } from '../../../../src/research/report/summary.ts'
import { makeRun, relabelResult } from '../../../../src/research/report/runs.ts'
import { runArm } from '../../../../src/research/runs/run-arm.ts'
import { checkScenario } from '../../../../src/research/scenarios/scenario.ts'
import type { Section } from '../../../../src/research/scenarios/sweep.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'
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
    const scenario = checkScenario({ name: 'trial', ...settings })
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

export async function judge({ base, changed, words }: Trial): Promise<Verdict> {
  const key = JSON.stringify(base)
  if (!bases.has(key)) bases.set(key, await observe(base))
  const before = bases.get(key)
  if (before === undefined) return 'refused'
  let verdict: Verdict = 'refused'
  for (const settings of changed) {
    const after = await observe(settings)
    if (after === undefined) continue
    const isSaid = after.notes.some((note) => saysNoEffect(note, words))
    if (after.run !== before.run) return isSaid && !words.startsWith('attack') ? 'false warning' : 'effect'
    if (isSaid) return 'said'
    verdict = 'silent'
  }
  return verdict
}

function saysNoEffect(note: string, words: string): boolean {
  if (words === 'attack' && note.includes('ATTACK_DID_NOTHING')) return true
  const [, subjects = ''] = /^warning: (?:arm \d+: )?(.*?) ha(?:s|ve) no effect/.exec(note) ?? []
  // A parameter has no effect if its whole rule or attack has none.
  const names = words.startsWith('parameter') ? [words, 'attack', 'agreement.rule'] : [words]
  return subjects.split(', ').some((subject) => names.includes(subject.replace(/^the | of \S+$/g, '')))
}
