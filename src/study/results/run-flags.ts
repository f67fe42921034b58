/**
 * Finds the events that make a run differ from an undisturbed one. In a fold, each of them lets the held-out site act on
 * the model. A flag only asks for care, so the word of one member suffices.
 */

import type { PeerId } from '../../messaging/mesh.ts'
import type { RunFlag } from '../../results/dashboard/study/results.ts'
import { confirmedRounds, countRounds, gapsIn } from '../../results/record/rounds.ts'
import { watchedBy } from '../../results/record/summarise-run.ts'
import { shownStep } from '../../util/format.ts'
import type { StudyRun } from '../history.ts'
import { presentMembers, type RunEvidence, type Testimony } from './run-evidence.ts'

export function findRunFlags(
  { sites }: StudyRun,
  evidence: RunEvidence,
  nameOf: (peer: PeerId) => string,
): RunFlag[] {
  const { status, signed } = evidence
  const members = presentMembers(evidence)
  const flags: RunFlag[] = []
  const flag = (kind: RunFlag['kind'], peers: readonly PeerId[], text: string) => {
    if (peers.length > 0) flags.push({ kind, text: `${peers.map(nameOf).sort().join(', ')} ${text}` })
  }

  flag(
    'missed rounds',
    members.filter((peer) => hasMissedRounds(peer, evidence)),
    'did not take part in every round.',
  )
  flag(
    'recovery',
    members.filter((peer) => sites[peer]?.hasResumed || hasRecovered(peer, evidence)),
    'came back after a restart or an outage.',
  )
  const changes = status.roster?.changes ?? []
  flag(
    'changed members',
    changes.flatMap((change) => change.out ?? []),
    'left during the run.',
  )
  flag(
    'changed members',
    changes.flatMap((change) => change.in ?? []),
    'joined during the run.',
  )
  const { step: end, planned } = status.ending ?? {}
  if (end !== undefined)
    flags.push({ kind: 'ended early', text: `a vote ended it after ${end} of ${planned} rounds.` })
  if (status.phase !== 'done') return flags

  if (signed.size > 0) flags.push(...irregularRoundFlags(evidence))
  flag(
    'unsigned',
    members.filter((peer) => !signed.has(peer)),
    "left no valid statement in this site's record.",
  )
  const own = signed.get(status.peer)?.weights ?? status.record?.digest
  const differing = [...signed].filter(([, { weights }]) => own !== undefined && weights !== own)
  flag(
    'other weights',
    differing.map(([peer]) => peer),
    `ended with other weights than ${nameOf(status.peer)}.`,
  )
  return flags
}

/** The last round is never skipped, but repeated under a number beyond the planned ones. */
function irregularRoundFlags({ status, signed }: RunEvidence): RunFlag[] {
  const observed = confirmedRounds(Array.from(signed.values(), watchedBy), 0)
  const { steps } = status.swarm
  const isRepeated = steps > 0 && observed.some(([, to]) => to > steps)
  const skipped = countRounds(gapsIn(observed, 1, isRepeated ? steps - 1 : shownStep(status)))
  const texts = [
    skipped > 0 && `${skipped} of its rounds were skipped or not observed, because of a restart.`,
    isRepeated && 'its last round was repeated, so sites may have trained their local tensors once more.',
  ]
  return texts.flatMap((text): RunFlag[] => (text === false ? [] : [{ kind: 'recovery', text }]))
}

function hasMissedRounds(peer: PeerId, { status, journal, signed }: RunEvidence): boolean {
  const member = status.members.find((one) => one.peer === peer)
  if (member?.missed) return true
  if (member?.evaluatesOnly) return false
  return [...signed.values(), ...(journal ? [journal] : [])].some((testimony) => {
    const trained = testimony.members.find((one) => one.peer === peer)?.trained ?? 0
    return trained < countRounds(watchedBy(testimony))
  })
}

function hasRecovered(peer: PeerId, evidence: RunEvidence): boolean {
  const { status, signed } = evidence
  const { returns = 0, returnStep = 0 } = status.members.find((one) => one.peer === peer)?.history ?? {}
  // After a run, the founder's supervisor answers at the same address. That looks like a return, but no round follows.
  if (returns > 0 && returnStep < status.step) return true
  // A member that has not observed rounds which others took has got its model from them.
  const testimony = signed.get(peer)
  return (
    testimony !== undefined &&
    countUnobserved([testimony], evidence) > countUnobserved([...signed.values()], evidence)
  )
}

function countUnobserved(testimonies: readonly Testimony[], { status }: RunEvidence): number {
  const observed = confirmedRounds(testimonies.map(watchedBy), 0)
  return countRounds(gapsIn(observed, 1, shownStep(status)))
}
