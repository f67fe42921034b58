/** What a study's table says about the sites that were absent from a run. */

import type { PeerId } from '../../messaging/mesh.ts'
import { attendanceText } from '../../results/dashboard/attendance-text.ts'
import type { ComparedRun, RunFlag } from '../../results/dashboard/study/results.ts'
import { confirmedRounds, type Rounds } from '../../results/record/rounds.ts'
import type { StudyRun } from '../history.ts'
import type { RunEvidence } from './run-evidence.ts'

type NameOf = (peer: PeerId) => string

export function describeAbsence({ status }: RunEvidence, nameOf: NameOf): ComparedRun['attendance'] {
  if (status.attendance === undefined) return undefined
  const { absentAtStart, absentThroughout, toleratedAttackers } = status.attendance
  const late = absentAtStart.filter((peer) => !absentThroughout.includes(peer))
  return { absent: absentThroughout.map(nameOf).sort(), late: late.map(nameOf).sort(), toleratedAttackers }
}

export function absenceFlags({ status: { attendance, swarm } }: RunEvidence, nameOf: NameOf): RunFlag[] {
  if (attendance === undefined || attendance.absentAtStart.length === 0) return []
  const text = attendanceText(attendance, swarm.f, (peers) => peers.map(nameOf).sort().join(', '))
  return [{ kind: 'absent', text: `${text}.` }]
}

/** Collects what the statements of all runs say about earlier ones. `kept-out.ts` explains why. */
export class PastRunClaims {
  readonly #finished: Rounds[] = []
  readonly #keptOut = new Map<PeerId, Rounds>()

  add(number: number, { signed, status }: RunEvidence): void {
    const earlier = (numbers: Rounds) => confirmedRounds([numbers, number > 1 ? [[1, number - 1]] : []], 1)
    const finished = Array.from(signed.values(), ({ pastRuns }) => pastRuns?.finished ?? [])
    this.#finished.push(earlier(confirmedRounds(finished, status.swarm.f)))
    for (const [peer, { pastRuns }] of signed)
      if (pastRuns?.keptOut.length)
        this.#keptOut.set(
          peer,
          confirmedRounds([this.#keptOut.get(peer) ?? [], earlier(pastRuns.keptOut)], 0),
        )
  }

  /** @param own this site's entry for the run; undefined if it has none */
  flag(run: ComparedRun, own: StudyRun | undefined, self: PeerId, nameOf: NameOf): ComparedRun {
    const has = (numbers: Rounds) =>
      numbers.some(([first, last]) => first <= run.number && run.number <= last)
    const signers = [...this.#keptOut].flatMap(([peer, numbers]) => (has(numbers) ? peer : []))
    const names = [...new Set([...signers, ...(own?.wasKeptOut ? [self] : [])])].map(nameOf).sort()
    const isHidden = !run.sites.some(({ state }) => state === 'finished') && this.#finished.some(has)
    const texts = [
      names.length > 0 &&
        `${names.join(', ')} did not get into it, and reported contact with the founder at that time.`,
      isHidden &&
        'more than f sites have signed that they finished it, but the founder has not told this site.',
    ]
    const flags = texts.flatMap((text): RunFlag[] => (text === false ? [] : [{ kind: 'kept out', text }]))
    return { ...run, flags: [...run.flags, ...flags] }
  }
}
