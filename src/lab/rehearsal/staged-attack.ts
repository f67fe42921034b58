/**
 * Reports a staged attack. The user has asked for it, so its detection is a result and not a warning.
 * Every other warning remains one, also if it concerns an attacker: its script may fail like anyone's.
 */
import { describeCounts, didNothing } from '../../attack/attack-log.ts'
import { faultKinds, isViolation } from '../../messaging/fault.ts'
import { printable } from '../../util/coded-error.ts'
import type { MemberReport } from './report.ts'

type Warning = MemberReport['warnings'][number]

const findingsOfAttacks = [
  'FINDING_ATTACKER',
  'FINDING_FORGED_MODEL',
  'FINDING_LEFT_OUT',
  'FINDING_OVERSIZED',
  'FINDING_UPDATES',
]
const maxEvidenceLength = 256

/** Whether a warning with this code about an attacker means that its attack was detected. */
export const isDetection = (code: string): boolean => findingsOfAttacks.includes(code) || isViolation(code)

/** Replaces DAEMON_MODELS_SPLIT, whose advice is for a real swarm. */
export const stagedSplit = "the members' models differ for now, probably because of the staged attack"

/** False for an honest member, and for an attacker whose attack never acted. */
export function hasAttacked({ honest, attackCounts, warnings }: MemberReport): boolean {
  const codes = warnings.map(({ code }) => code)
  return !honest && !(attackCounts && didNothing(attackCounts, codes))
}

/** Returns the lines on each attacker, and the warnings that these lines replace. */
export function reportAttacks(peers: readonly MemberReport[]): { lines: string[]; explained: Set<Warning> } {
  const lines: string[] = []
  const explained = new Set<Warning>()
  const honest = peers.filter((member) => member.honest)
  for (const [i, attacker] of peers.entries()) {
    if (attacker.honest) continue
    const { peer, attackCounts } = attacker
    const violations = honest
      .flatMap(({ faults = [] }) => faults)
      .flatMap((fault) => (fault.peer === peer && isViolation(fault.code) ? fault.code : []))
    // An attacker can also miss rounds because its script is slow, which the user must learn.
    const causedMisses =
      violations.length > 0 ||
      (attackCounts?.withheld ?? 0) > 0 ||
      attacker.attack?.startsWith('selective:') === true
    // The built-in equivocator is left out because it was caught, so it needs no advice on its timing.
    const isShutOut = violations.length > 0 && attacker.attack?.startsWith('equivocate:') === true
    const isExpected = ({ code }: Warning) =>
      isDetection(code) ||
      (code === 'DAEMON_MISSED_STEPS' && causedMisses) ||
      (code === 'ATTACK_LATE' && isShutOut)
    const warningsOf = (observer: MemberReport) =>
      observer.warnings.filter((one) => isExpected(one) && subjectOf(one, observer, peers) === peer)
    for (const warning of peers.flatMap(warningsOf)) explained.add(warning)

    // The observers' counts differ slightly, so one message stands for all with its code.
    const evidence = new Map<string, string>(violations.map((code) => [code, faultKinds[code][1]]))
    for (const { code, message } of honest.flatMap(warningsOf)) evidence.set(code, observation(message, peer))
    if (evidence.has('FINDING_ATTACKER')) evidence.delete('MESH_EQUIVOCATION')

    lines.push(`Member ${i + 1} ${attackCounts ? describeCounts(attackCounts) : 'attacked'}.`)
    for (const text of evidence.values()) lines.push(`  Caught: it ${text}.`)
    if (evidence.size === 0 && hasAttacked(attacker))
      lines.push('  Not caught: no honest member reports it at the end of the run.')
  }
  return { lines, explained }
}

/** Returns a line that clears the honest members of a staged attack, if findings name any of them. */
export function clearHonest(peers: readonly MemberReport[]): string[] {
  if (peers.every(({ honest }) => honest)) return []
  const named = new Set(peers.flatMap(({ warnings }) => warnings.map(({ about }) => about)))
  const names = peers.flatMap(({ peer, honest }, i) => (honest && named.has(peer) ? `member ${i + 1}` : []))
  if (names.length === 0) return []
  return [
    `The findings about ${names.join(', ')} concern honest members, and the staged attack may have caused them. Rehearse without --attack to check.`,
  ]
}

function subjectOf(
  { about, message }: Warning,
  observer: MemberReport,
  peers: readonly MemberReport[],
): string {
  return about ?? (peers.find(({ peer }) => message.includes(peer)) ?? observer).peer
}

/** Returns the rest of the sentence that names `peer`. The later sentences are advice for a real swarm. */
function observation(message: string, peer: string): string {
  const rest = message.slice(message.indexOf(peer) + peer.length)
  return printable(rest.replace(/\.(?: .*)?$/s, '').trim(), maxEvidenceLength)
}
