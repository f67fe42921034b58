/**
 * Checks the founder's settings for more rounds against the stored run. A member that has missed a vote or a run cannot
 * derive these settings, and takes their id from the founder. But both change only the members and the last round.
 */
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../messaging/mesh.ts'
import { resizeSwarm } from '../../settings/swarm-file/resize-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { stateError } from '../state/errors.ts'
import { readRoster } from '../state/run-state.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import { readNames } from './member-names.ts'
import { type NextRunChoice, peerNamed, serverRoles } from './next-run.ts'

/** What the operator has asked for: `--rounds`, `--add` and `--drop`. */
export type RequestedRun = Omit<NextRunChoice, 'outsideProof'>

interface StoredRun {
  readonly data: string
  readonly membership: StoredMembership
}

interface OfferedRun {
  readonly settings: SwarmSettings
  readonly founder: PeerId
  /** Whether it continues a run that this member has missed. */
  readonly isAfterMissedRun: boolean
}

/**
 * @throws DAEMON_CANNOT_CONTINUE if the founder has changed a setting that no vote changes, or if
 *   the members or rounds differ from the requested ones
 */
export async function checkNextRun(
  { data, membership }: StoredRun,
  { settings, founder, isAfterMissedRun }: OfferedRun,
  { rounds, add = [], drop = [] }: RequestedRun,
): Promise<void> {
  const refuse = (reason: string) => stateError({ code: 'DAEMON_CANNOT_CONTINUE', data, reason })
  const { swarm, history } = await readRoster(data, membership)
  const { members, removed } = history.current
  const { peers } = settings.membership
  const { steps } = settings.training
  const before = members.map(({ peer }) => peer)
  const after = new Set([founder, ...peers])
  const added = [...after].filter((peer) => !before.includes(peer))
  const dropped = before.filter((peer) => !after.has(peer))

  const n = after.size - swarm.protocol.servers.length
  const resized = resizeSwarm(swarm, n, [...removed.keys(), ...dropped]).settings
  const roles = serverRoles(members, swarm.protocol)
  const expected: SwarmSettings = {
    ...resized,
    training: { ...resized.training, steps },
    membership: { ...resized.membership, policy: 'listed', peers, roles },
    continues: settings.continues,
  }
  const keys = Object.keys({ ...expected, ...settings }) as (keyof SwarmSettings)[]
  const changed = keys.filter((key) => !isDeepStrictEqual(settings[key], expected[key]))
  if (changed.length > 0)
    throw refuse(
      `the founder has changed these settings, which more rounds must keep: ${changed.join(', ')}. Warn the other sites`,
    )

  const names = await readNames(data, swarm.settings, membership, history)
  const isDropped = (peer: PeerId) => drop.some((word) => peerNamed(word, names) === peer)
  const unmet = [
    ...add.filter((peer) => !after.has(peer)).map((peer) => `--add ${peer}`),
    ...[...after].filter(isDropped).map((peer) => `--drop ${peer}`),
  ]
  if (isAfterMissedRun && unmet.length > 0)
    throw refuse(
      `the founder's next run lacks ${unmet.join(' ')}. Ask another site whether that was agreed. If so, leave these options out`,
    )
  const unrequested = [
    ...(steps === rounds ? [] : [`--rounds ${steps}`]),
    ...added.filter((peer) => !add.includes(peer)).map((peer) => `--add ${peer}`),
    ...dropped.filter((peer) => !isDropped(peer)).map((peer) => `--drop ${peer}`),
  ]
  if (unrequested.length === 0) return
  const difference = `the founder's next run, with n = ${settings.n} and f = ${settings.f}, differs from this member's command by ${unrequested.join(' ')}`
  throw refuse(`${difference}. Ask another site whether that was agreed. If so, pass these options too`)
}
