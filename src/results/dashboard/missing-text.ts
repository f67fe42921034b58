/** Says what missing members meant for a run, for `medoid status` and the dashboard. */
import type { DaemonStatus } from '../status/status.ts'
import { countTimes } from './member-view.ts'

export interface MissingNote {
  /** What happened, and what the operator can do. */
  readonly event: string
  /** What the proof covers. */
  readonly proof: string
  /** Whether the operator should act now. */
  readonly isUrgent: boolean
}

type Missing = Pick<
  DaemonStatus,
  'swarm' | 'phase' | 'quorum' | 'unprovenRounds' | 'exchangesWithAbsences' | 'outsideProof'
>

const exchanges = (count: number) => `${count} ${count === 1 ? 'exchange' : 'exchanges'}`

/** Returns no note for a swarm that no proof covers anyway. */
export function missingNotes(status: Missing): MissingNote[] {
  const { swarm, phase, quorum, unprovenRounds, exchangesWithAbsences, outsideProof } = status
  if (outsideProof) return []
  const most = `${swarm.f} ${swarm.f === 1 ? 'member was' : 'members were'}`
  const proof = `The proof covers these exchanges only if at most ${most} missing or attacking, counted together.`
  const isShort = quorum?.met === false && phase !== 'done'
  const notes: MissingNote[] = []
  if (isShort)
    notes.push({
      event: 'Too few members are connected. Ask the absent sites to check their daemons and their networks.',
      proof: 'The proof does not hold until enough members are back.',
      isUrgent: true,
    })
  if (quorum !== undefined && quorum.lapses > (isShort ? 1 : 0))
    notes.push({
      event: `Too few members were connected ${countTimes(quorum.lapses)}. If that keeps happening, check the network.`,
      proof: 'The proof did not hold at those times.',
      isUrgent: false,
    })
  if (unprovenRounds > 0)
    notes.push({
      event: `Training went on without a late member in ${exchanges(unprovenRounds)}. That is normal while a member joins or restarts. If the number keeps growing, ask the member that misses rounds to check its machine.`,
      proof,
      isUrgent: false,
    })
  if (exchangesWithAbsences !== undefined)
    notes.push({
      event: `Training went on without an absent member in ${exchanges(exchangesWithAbsences)}. A member that starts its daemon catches up by itself.`,
      proof,
      isUrgent: false,
    })
  return notes
}

/** Returns each event and then its statement on the proof. Events with the same statement share it. */
export function missingSentences(notes: readonly MissingNote[]): string[] {
  return notes.flatMap(({ event, proof }, i) => (notes[i + 1]?.proof === proof ? [event] : [event, proof]))
}
