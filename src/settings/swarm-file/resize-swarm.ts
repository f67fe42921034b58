/** After a roster change, recomputes n, f and the settings that depend on them. */
import type { PeerId } from '../../messaging/mesh.ts'
import { peerError } from '../../peer/errors.ts'
import { createVerifier } from '../../peer/identity.ts'
import type { CompleteSwarm } from '../../peer/membership/admission-frames.ts'
import type { Roster } from '../../peer/membership/roster.ts'
import type { ProvenChange } from '../../peer/membership/roster-change.ts'
import { type ChangedRoster, hasMember, RosterHistory } from '../../peer/membership/roster-history.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import { resolvePlan } from '../agreement.ts'
import { chosenOptimiser, replaceAutoOptimiser } from '../defences.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

/**
 * Whether members can be added and removed. This requires that absent members can rejoin the run, because a new member
 * joins in the same way.
 */
export function canChangeRoster(swarm: ResolvedSwarm): boolean {
  return canReturn(swarm)
}

/**
 * Returns `swarm` resized to n members. Fewer members may tolerate fewer attackers, so f is lowered until one of these
 * holds:
 * - the guard's verdict is `proven`;
 * - the verdict is the same as before resizing;
 * - f is 0.
 *
 * @param gone the former members
 */
export function resizeSwarm<Swarm extends ResolvedSwarm>(
  swarm: Swarm,
  n: number,
  gone: Iterable<PeerId | undefined> = [],
): Swarm {
  const [listed, former] = [swarm.settings.membership.evaluators, new Set(gone)]
  const evaluators = listed?.filter((peer) => !former.has(peer))
  if (n === swarm.settings.n && evaluators?.length === listed?.length) return swarm
  const membership = { ...swarm.settings.membership, ...(evaluators && { evaluators }) }
  const { protocol, roles } = swarm
  const accepted = ['proven', protocol.assess(swarm.plan).standing]
  // The plan may hold a user's rule, which cannot be parsed from the settings.
  const agreement = { ...swarm.settings.agreement, rule: swarm.plan.rule }
  for (let { f } = swarm.settings; ; f--) {
    const settings = { ...swarm.settings, n, f, membership }
    const plan = resolvePlan({ ...settings, agreement }, swarm.plan.dimension)
    if (f === 0 || accepted.includes(protocol.assess(plan).standing))
      return { ...swarm, settings, plan, roles: { ...roles, trainers: n } }
  }
}

/**
 * The f of a record. A liar can cut the history of rosters where f was lowest, so the first f holds, which is the
 * largest. All members that remain are still enough.
 */
export const recordF = ({ settings, protocol }: ResolvedSwarm, { members }: ChangedRoster): number =>
  Math.min(settings.f, members.length - protocol.servers.length - 1) + protocol.serverF

/** Returns `swarm` with the size of `roster`, and with the last step that its members have decided on. */
export function swarmUnder<Swarm extends ResolvedSwarm>(
  swarm: Swarm,
  { members, removed, end }: ChangedRoster,
): Swarm {
  const resized = resizeSwarm(swarm, members.length - swarm.roles.servers.length, removed.keys())
  const sized = resized.settings.f === 0 && swarm.settings.f > 0 ? withOptimiserOf(swarm, resized) : resized
  if (end === undefined) return sized

  const { settings, plan } = sized
  const { gradientBits, lastBitsFrom } = plan
  return {
    ...sized,
    settings: { ...settings, training: { ...settings.training, steps: end } },
    // The closing step corrects the noise of one bit (daemon/learner/precise-end.ts).
    ...(gradientBits === 1 &&
      lastBitsFrom !== undefined && { plan: { ...plan, lastBitsFrom: Math.min(lastBitsFrom, end) } }),
  }
}

/** A run keeps its server optimiser when f falls to 0, where `auto` would mean none. */
function withOptimiserOf<Swarm extends ResolvedSwarm>({ settings, plan }: Swarm, resized: Swarm): Swarm {
  const { serverOptimiser } = plan
  if (serverOptimiser === undefined) return resized
  const agreement = replaceAutoOptimiser(settings.agreement, chosenOptimiser(settings))
  return {
    ...resized,
    settings: { ...resized.settings, agreement },
    plan: { ...resized.plan, serverOptimiser },
  }
}

/** @throws PEER_BAD_ROSTER if `self` was never a member, either in the founder's roster or by a later change */
export function requireAdmitted(
  swarm: ResolvedSwarm,
  { signed, changes }: CompleteSwarm,
  self: PeerId,
): void {
  const { current } = historyOf(swarm, signed.roster, changes)
  if (!hasMember(current, self) && !current.removed.has(self))
    throw peerError({ code: 'PEER_BAD_ROSTER', reason: 'it does not contain this member' })
}

/**
 * Builds the roster history from the founder's roster `first` and `changes`. Changes that fail verification are
 * skipped.
 */
export function historyOf(
  swarm: ResolvedSwarm,
  first: Roster,
  changes: readonly ProvenChange[] = [],
): RosterHistory {
  const { protocol } = swarm
  const role = protocol.trainer
  const resized = (members: number, gone?: Iterable<PeerId>) =>
    resizeSwarm(swarm, members - protocol.servers.length, gone)
  const history = new RosterHistory({
    first,
    role,
    maxAttackers: (members, gone) => resized(members, gone).settings.f + protocol.serverF,
    isForAll: (tag, { members, removed }) =>
      protocol.describe(resized(members.length, removed.keys()).plan, members)(tag)?.audience === 'all',
    verify: (peer, message, signature) =>
      createVerifier([{ peer, role }])(peer, message, signature) === 'valid',
  })
  if (canChangeRoster(swarm)) for (const proven of changes) history.add(proven)
  return history
}
