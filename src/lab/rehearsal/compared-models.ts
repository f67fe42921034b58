/** What a rehearsal compares the global model with: training alone, the personalised models, and training on all data. */
import type { BaselineOptions } from '../../daemon/baseline/lone-learner.ts'
import { measureReference } from '../../daemon/baseline/train-reference.ts'
import { type StoredScores, toStored } from '../../daemon/state/stored-scores.ts'
import type { ScoredCases } from '../../data/cases.ts'
import type { Evaluation } from '../../model/learner.ts'
import { canGroup } from '../../results/scores/group-scores.ts'
import type { OwnResults } from '../../results/scores/own-results.ts'
import { allScoresOf } from '../../results/scores/site-scores.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { RehearsalMember } from './members.ts'

type ByMember<Value> = ReadonlyMap<RehearsalMember, Value>

/** Returns each member's result of the reference. A failure or Ctrl-C costs only these. */
export async function findReference(
  members: readonly RehearsalMember[],
  options: Omit<BaselineOptions, 'own'>,
  print: (line: string) => void,
): Promise<ByMember<Evaluation>> {
  if (members.length < 2 || options.signal.aborted) return new Map()
  print(`One model now trains on the data of these ${members.length} members together, as a reference.`)
  try {
    const results = await measureReference(members, { ...options, own: false })
    return new Map(members.map((member, i) => [member, results[i] as Evaluation]))
  } catch (error) {
    print(`warning: there is no reference, because its training ended early: ${reasonOf(error)}`)
    return new Map()
  }
}

const storedOf = (cases: ScoredCases | undefined) =>
  canGroup(cases) ? toStored(allScoresOf(cases)) : undefined

export function withComparedModels(
  stored: StoredScores,
  own: ByMember<OwnResults>,
  reference: ByMember<Evaluation>,
): StoredScores {
  const sites = stored.sites.map((site) => {
    const entry = [...own].find(([{ peer }]) => peer === site.peer)
    if (entry === undefined) return site
    const [member, { gain, cases, model }] = entry
    const personalised = model === 'global' ? undefined : storedOf(cases)
    return {
      ...site,
      rehearsed: { gain, personalised, reference: storedOf(reference.get(member)?.cases?.scored) },
    }
  })
  return { ...stored, sites }
}
