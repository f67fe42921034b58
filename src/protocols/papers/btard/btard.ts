/**
 * BTARD, verified butterfly all-reduce (Gorbunov, Borzunov, Diskin, Ryabinin, "Secure distributed training at scale",
 * ICML 2022). Peers average their gradients without a server, check each other and ban attackers.
 *
 * Assumes: n peers start from the same model, hold the same data and compute bit-identical gradients. At most f peers
 *   are attackers. n >= 4f+1 and n >= 2f+1+m, where m is the number of validators in a step. Honest peers compute and
 *   deliver their messages within the deadline.
 * Guarantees:
 *   Honest models are bit-identical after each step. No honest peer is banned.
 *   Each step either updates the model or bans at least one attacker. So attackers can cancel at most f steps.
 * Terms:
 *   - Validators are the m peers that check the work of others in a step. Contributors are the other c peers, which
 *     compute gradients.
 *   - Each gradient is cut into c parts. Column j is the aggregate of the j-th parts of all gradients. Contributor j
 *     computes column j, and is called its owner.
 * How, at each step:
 *   1. A random value from the previous step, which all peers know, selects the validators and each contributor's
 *      batch. Contributors compute their gradients. Every peer draws a nonce, and publishes the hashes of its nonce and
 *      of its parts.
 *   2. Contributors send part j to owner j.
 *   3. Each owner aggregates the parts by CenteredClip, a robust mean, and publishes its column. If a part is missing,
 *      the owner recomputes the part and reports its sender.
 *   4. All peers reveal their nonces. Together, the nonces give a new random value. Nobody knew this value while the
 *      hashes and columns could still be changed.
 *   5. The contributors test each column. Each publishes two *check values* that compare its own part with the
 *      column (centered-clip.ts). If the column is correct, the check values of all contributors fit together.
 *   6. Each validator recomputes the gradient of one contributor. Each owner recomputes the check values of the parts
 *      that it received. Validators and owners accuse the contributors whose hashes or check values are wrong.
 *   7. Everybody recomputes the disputed values and bans the guilty peers (verification.ts). If nobody is banned, the
 *      step is applied.
 *   The new random value decides how columns are tested and whom validators check, so attackers cannot prepare.
 *   A missing or malformed message bans its sender immediately and ends the step.
 * Who is detected:
 *   A contributor with a wrong gradient is banned if an honest validator checks this gradient. Each validator checks
 *     it with probability 1/c.
 *   An owner with a wrong column is banned almost surely, unless other attackers publish false check values to hide the
 *     error. False check values are detected like wrong gradients.
 * Why all honest peers ban the same members: they agree on every published message (agreed-broadcast.ts), and compute
 *   bans only from these messages.
 * Why no honest peer is banned: its messages are complete and in time; everybody who recomputes its values gets the
 *   same bits; and it accuses only after such a recomputation.
 * Changes from the paper: src/protocols/papers/btard/README.md.
 */
import { agreementError } from '../../../agreement/errors.ts'
import { reportWork } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import type { Mesh, PeerId, Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { requireSynchronous } from '../../../protocols/guard.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import { peersWithRole } from '../../../protocols/roles.ts'
import { allFinite } from '../../../util/typed-array.ts'
import { type ColumnLimits, centeredClip, computeCheckValues, drawDirections } from './centered-clip.ts'
import {
  type GatheredParts,
  GradientComputer,
  gatherParts,
  hashPart,
  joinParts,
  splitIntoParts,
} from './gradient-parts.ts'
import { type Ban, btardError, Membership } from './membership.ts'
import { type Commitment, partTag } from './messages.ts'
import {
  type BtardRoles,
  combineNonces,
  commitToNonce,
  drawRoles,
  drawTarget,
  initialRandomness,
  nonceBytes,
  randomnessAfterRefusal,
} from './public-randomness.ts'
import { type BtardReport, type CompletedStep, createReport } from './report.ts'
import { BroadcastSchedule, StepBroadcasts } from './step-broadcasts.ts'
import { checkTarget, findFalseCheckValues, judgeAccusations, type Transcript } from './verification.ts'

export interface BtardOptions extends RunOptions, ColumnLimits {
  readonly validators: number
}

/**
 * Runs BTARD at this peer.
 *
 * @param learner must give the same gradients at every peer, because peers recompute each other's gradients to check
 *   them. So all learners need the same data and model, and must draw the same batches (equal `seed` and `member`).
 *   Momentum is not allowed: a gradient may depend only on the model and the batch number.
 * @throws AGREEMENT_BTARD_*, AGREEMENT_DIVERGED, AGREEMENT_WRONG_POLICY
 */
export async function* btard(
  mesh: Mesh,
  learner: Learner,
  options: BtardOptions,
): AsyncGenerator<BtardReport, void, undefined> {
  const { steps, firstStep = 1, batch, validators } = options
  const { deadlineMs } = requireSynchronous(options.wait)
  const timer = new StepTimer(mesh.clock)
  const membership = new Membership(peersWithRole(mesh.members, 'peer'), options.f)
  const schedule = new BroadcastSchedule(mesh, membership, timer, { ...options, deadlineMs })
  let randomness = initialRandomness(membership.active)
  /**
   * How many gradients the honest peers recomputed to find cheaters at the end of the previous step. This work makes
   * them late, so the first timeout of the current step grows by one deadline per gradient.
   */
  let recomputed = 0

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const roles = drawRoles(randomness, membership.active, { f: membership.f, validators })
    const gradients = new GradientComputer(learner, timer, randomness, batch?.(step))
    const outcome = await takeStep(mesh, {
      ...options,
      step,
      dimension: learner.dimension,
      roles,
      membership,
      timer,
      schedule,
      broadcasts: new StepBroadcasts(schedule, step, roles),
      gradients,
      recomputed,
    })

    const { bans, completed } = outcome
    for (const ban of bans) {
      membership.ban(ban)
      mesh.blame({ peer: ban.peer, kind: 'AGREEMENT_BANNED' })
    }
    requireActive(membership, mesh.self, step)
    if (completed !== undefined) await timer.compute(() => learner.apply(completed.direction, step))
    yield createReport({
      step,
      roles,
      randomness,
      bans,
      completed,
      gradients: gradients.count,
      f: membership.f,
      times: timer.take(),
    })
    randomness = completed?.randomness ?? randomnessAfterRefusal(randomness)
    recomputed = outcome.recomputed
  }
}

/** Throws if this peer is banned, or if more than f peers are banned. */
function requireActive(membership: Membership, self: PeerId, step: Step): void {
  const offence = membership.offenceOf(self)
  if (offence !== undefined) throw btardError({ code: 'AGREEMENT_BTARD_BANNED', step, offence })
  const { bannedCount: banned, declaredF: f } = membership
  if (banned > f) throw btardError({ code: 'AGREEMENT_BTARD_TOO_MANY', step, banned, f })
}

interface StepContext extends BtardOptions {
  readonly step: Step
  readonly dimension: number
  readonly roles: BtardRoles
  readonly membership: Membership
  readonly timer: StepTimer
  readonly schedule: BroadcastSchedule
  readonly broadcasts: StepBroadcasts
  readonly gradients: GradientComputer
  readonly recomputed: number
}

interface StepOutcome {
  readonly bans: readonly Ban[]
  readonly recomputed: number
  readonly completed?: CompletedStep
}

async function takeStep(mesh: Mesh, context: StepContext): Promise<StepOutcome> {
  const aggregated = await aggregateStep(mesh, context)
  return 'bans' in aggregated ? { ...aggregated, recomputed: 0 } : verifyStep(mesh, context, aggregated)
}

/** The intermediate result of a step: the gradients are aggregated, but nobody has verified the aggregate yet. */
interface AggregatedStep {
  readonly nonce: Uint8Array
  readonly commitments: ReadonlyMap<PeerId, Commitment>
  readonly gradient: Float32Array | undefined
  readonly gathered: GatheredParts | undefined
  readonly columns: readonly Float32Array[]
}

interface RefusedStep {
  readonly bans: readonly Ban[]
}

async function aggregateStep(mesh: Mesh, context: StepContext): Promise<AggregatedStep | RefusedStep> {
  const { step, dimension, roles, membership, timer, schedule, broadcasts, gradients } = context
  const { contributors } = roles
  const { self } = mesh

  reportWork(context.onProgress, { step, phase: 'gradient', doing: 'compute' })
  const gradient = contributors.includes(self) ? await gradients.compute(self) : undefined
  if (gradient !== undefined && !allFinite(gradient))
    throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'gradient' })
  const parts = gradient && splitIntoParts(contributors.length, gradient)
  const nonce = mesh.random.bytes(nonceBytes)
  const committed = await broadcasts.exchangeCommitments(
    { nonce: commitToNonce(nonce, step, self), parts: parts?.map(hashPart) ?? [] },
    1 + context.recomputed,
  )
  if (committed.bans.length > 0) return { bans: committed.bans }
  const commitments = committed.values

  const { dueAtMs } = schedule
  for (const [j, part] of (parts ?? []).entries()) {
    const owner = contributors[j] ?? ''
    if (owner !== self) await mesh.publish(partTag(step), f32(part.length).encode(part), { to: [owner] })
  }

  const gathered =
    parts &&
    (await gatherParts(mesh, {
      step,
      contributors,
      commitments,
      ownParts: parts,
      dimension,
      membership,
      timer,
      dueAtMs,
      gradients,
      signal: context.signal,
    }))
  const column =
    gathered && (await timer.rule(() => centeredClip([...gathered.parts.values()], { tau: context.tau })))
  const { values: columns, bans } = await broadcasts.exchangeColumns(column, dimension, 2 + membership.f)
  if (bans.length > 0) return { bans }
  return { nonce, commitments, gradient, gathered, columns: [...columns.values()] }
}

async function verifyStep(
  mesh: Mesh,
  context: StepContext,
  { nonce, commitments, gradient, gathered, columns }: AggregatedStep,
): Promise<StepOutcome> {
  const { roles, membership, schedule, broadcasts, gradients, tau, tolerance, delta } = context
  const { contributors } = roles

  const nonces = await broadcasts.exchangeNonces(nonce, commitments)
  if (nonces.bans.length > 0) return { bans: nonces.bans, recomputed: 0 }
  const randomness = combineNonces([...nonces.values.values()])

  const directions = drawDirections(randomness, columns)
  const parts = gradient && splitIntoParts(contributors.length, gradient)
  const checkValues = await broadcasts.exchangeCheckValues(
    parts && computeCheckValues(parts, columns, directions, tau),
  )
  if (checkValues.bans.length > 0) return { bans: checkValues.bans, recomputed: 0 }
  const transcript: Transcript = {
    contributors,
    commitments,
    columns,
    directions,
    checkValues: checkValues.values,
    limits: { tau, tolerance, delta },
  }

  const target = drawTarget(randomness, roles, mesh.self)
  const accused = [
    ...(gathered?.attackers ?? []),
    ...(gathered === undefined ? [] : findFalseCheckValues(transcript, mesh.self, gathered.parts)),
    ...(target === undefined ? [] : await checkTarget(transcript, target, gradients)),
  ]
  const disputed = [...schedule.claimDisputed(), ...(gathered?.recomputed ?? [])]
  const accusations = await broadcasts.exchangeAccusations({ accused, disputed })
  if (accusations.bans.length > 0) return { bans: accusations.bans, recomputed: 0 }

  for (const [peer, { disputed }] of accusations.values)
    for (const other of disputed) membership.recordDispute(peer, other)
  const { overDisputed } = membership
  if (overDisputed.length > 0)
    return { bans: overDisputed.map((peer) => ({ peer, offence: 'discord' })), recomputed: 0 }
  const countBefore = gradients.count
  const bans = await judgeAccusations(transcript, accusations.values, gradients)
  const recomputed = gradients.count - countBefore
  if (bans.length > 0) return { bans, recomputed }
  const completed = { transcript, direction: joinParts(columns), gradient, randomness }
  return { bans, recomputed, completed }
}
