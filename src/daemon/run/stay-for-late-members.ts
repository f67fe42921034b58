/**
 * A finished member that is started again serves the final model to members that have missed the end of the run. It also
 * gets the statements of members that had not signed yet.
 */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { fileTimeoutMs, modelBytes } from '../recovery/handover.ts'
import type { TrainOptions } from './train-options.ts'

const checkEveryMs: Milliseconds = 200

/**
 * Waits for the members without a statement in the record: `limits.lingerMs` for them to connect, and then for the time of
 * their downloads. One that still evaluates or saves gets the limit on training.
 */
export async function stayForLateMembers(
  { mesh, swarm, record, tracker, waiting, log }: TrainOptions,
  signal: AbortSignal,
): Promise<void> {
  const { protocol, settings, plan } = swarm
  const { exchange } = record
  const withModel = mesh.members.filter(
    ({ role }) => role === protocol.resultRole || role === protocol.trainer,
  )
  const findLate = () => withModel.map(({ peer }) => peer).filter((peer) => !exchange.statements.has(peer))
  let late = findLate()
  if (late.length === 0) return

  log.info('offering the final model to the members that may lack it', { members: late.join(',') })
  tracker.enterPhase('done', 'offering the final model')
  const connectBy = mesh.clock.now() + settings.limits.lingerMs
  const finishBy = connectBy + fileTimeoutMs(late.length * modelBytes(plan.dimension))
  for (; late.length > 0; late = findLate()) {
    const connected = exchange.connected()
    const deadline = late.some((peer) => connected.has(peer)) ? finishBy : connectBy
    const now = mesh.clock.now()
    const isWorking = (peer: PeerId) => waiting.rounds.wasOutsideRounds(peer, now - settings.limits.lingerMs)
    if (now >= deadline && !late.some(isWorking)) break
    tracker.setWaitingFor(late)
    await mesh.clock.sleep(checkEveryMs, { signal })
    signal.throwIfAborted()
  }
  tracker.setWaitingFor([])
}
