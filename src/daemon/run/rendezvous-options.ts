/** How a member waits for the others, before the first step and after the last one. */
import { memberCount } from '../../peer/membership/roster.ts'
import type { RendezvousOptions } from '../../protocols/rendezvous.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { stallLogger } from '../status/stall-log.ts'
import type { TrainOptions } from './train-options.ts'

export function rendezvousOptions(
  { mesh, swarm, tracker, log, unreached }: TrainOptions,
  timeoutMs: number,
  signal: AbortSignal,
): RendezvousOptions {
  const { protocol, settings, roles } = swarm
  const logStall = stallLogger(log, mesh.self, memberCount(roles) - settings.f - protocol.serverF, unreached)
  return {
    maxAttackers: maxAttackersByRole(protocol, settings.f),
    timeoutMs,
    onWaiting(waitingFor, stalled) {
      tracker.setWaitingFor(waitingFor)
      logStall({ step: 0, waitingFor, stalled })
    },
    signal,
  }
}

export function logMissing(log: Log, phase: 'ready' | 'done', missing: readonly string[]): void {
  if (missing.length === 0) return
  const [text, fields] = logLineOf(daemonError({ code: 'DAEMON_MEMBERS_MISSING', phase }))
  log.warn(text, { ...fields, missing: missing.join(',') })
}
