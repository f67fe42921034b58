/** Who has trained in one run, and at what epsilon, according to its statements. */
import type { PeerId, Step } from '../../messaging/mesh.ts'
import type { RunLink, RunSummary } from './lineage.ts'
import { confirmedRounds, countRounds, gapsIn, type Rounds } from './rounds.ts'
import type { Observation, Statement } from './statement.ts'
import { agreed, safeMedian } from './witnesses.ts'

/** Returns the rounds that a member has observed. 0.3.0 does not state them, so those count in which it saw anybody train. */
export function watchedBy({ watched, members }: Pick<Statement['predicate'], 'watched' | 'members'>): Rounds {
  return (
    watched ??
    confirmedRounds(
      members.map(({ rounds }) => rounds),
      0,
    )
  )
}

/** Returns the rounds from `first` to `last` that at most f signers have observed. */
export function unobservedRounds(
  statements: Iterable<Statement>,
  first: Step,
  last: Step,
  f: number,
): Rounds {
  return gapsIn(
    confirmedRounds(
      Array.from(statements, ({ predicate }) => watchedBy(predicate)),
      f,
    ),
    first,
    last,
  )
}

/**
 * Returns the rounds that the model lacks, because a restart has lost or skipped them.
 *
 * @param holders the members whose model is the run's result. More than `f` of them must list a round
 */
export function lackingRounds(
  statements: ReadonlyMap<PeerId, Statement>,
  holders: readonly PeerId[],
  f: number,
): Rounds {
  return confirmedRounds(
    holders.map((peer) => statements.get(peer)?.predicate.lacking ?? []),
    f,
  )
}

/** Signers that were away count too few rounds, and a long run lists only its latest ones. So the larger figure holds. */
export function trainedRounds(seen: readonly Observation[], f: number): number | undefined {
  const listed = countRounds(
    confirmedRounds(
      seen.map(({ rounds }) => rounds),
      f,
    ),
  )
  const counted = safeMedian(
    seen.map(({ trained }) => trained),
    f,
  )
  return listed > (counted ?? 0) ? listed : counted
}

interface RunSettings {
  readonly model: string | number
  readonly continues?: RunLink
  readonly weights?: string
  readonly studyRun?: unknown
  readonly privacy?: { readonly epsilon: number; readonly delta: number } | undefined
  readonly membership: { readonly names?: Readonly<Record<string, string>> | undefined }
}

/** @param peers all who ever were members */
export function summariseRun(
  { swarm, step }: Pick<RunSummary, 'swarm' | 'step'>,
  { continues, privacy, membership, model, weights, studyRun }: RunSettings,
  peers: readonly PeerId[],
  statements: ReadonlyMap<PeerId, Statement>,
  f: number,
): RunSummary {
  // No honest member spends more than the swarm allows, whether or not it has signed.
  const limit = privacy && {
    epsilon: privacy.epsilon,
    delta: privacy.delta,
    isDeclared: typeof model === 'number',
  }
  const members = peers.map((peer) => {
    const seen = [...statements.values()].flatMap(
      ({ predicate }) => predicate.members.find((one) => one.peer === peer) ?? [],
    )
    return {
      peer,
      name:
        membership.names?.[peer] ??
        agreed(
          seen.map(({ name }) => name),
          f,
        ),
      trained: trainedRounds(seen, f) ?? 0,
      privacy: statements.has(peer) ? statements.get(peer)?.predicate.privacy : limit,
    }
  })
  const sources = Array.from(statements.values(), ({ predicate }) => predicate.source)
  return {
    ...(studyRun !== undefined && { source: agreed(sources, f), hasWeights: weights !== 'none' }),
    ...{ swarm, step, members, isPrivate: privacy !== undefined },
    continues: continues && { swarm: continues.swarm, step: continues.step },
    isExact: unobservedRounds(statements.values(), (continues?.step ?? 0) + 1, step, f).length === 0,
  }
}
