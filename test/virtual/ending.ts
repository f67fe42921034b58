/** A short run with failures in its last steps, and in the exchange of the final models. */
import { setTimeout } from 'node:timers/promises'
import { defaultDialSettings } from '../../src/peer/host/connections.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from './machine.ts'
import { deadlineMs, founding, type VirtualSwarm } from './swarm.ts'

/** Until `tieBreakMs` has passed, a new process leaves it to the members with smaller ids to dial. A handshake follows. */
const maxConnectingMs = defaultDialSettings.tieBreakMs + 500

const hasLeft = ({ life }: Machine) => life.outcome === 'done' || life.log.includes('DAEMON_MEMBERS_MISSING')

/**
 * Starts `victim`. Returns false if one of `members` has left before all were connected to it. After short rounds, members
 * do not wait for a disconnected one, and nobody can return to a run that has ended.
 */
export async function restartInTime(victim: Machine, members: readonly Machine[]): Promise<boolean> {
  const others = members.filter((machine) => machine !== victim)
  const isConnected = ({ status }: Machine) =>
    status?.members.some(({ peer, connected }) => peer === victim.id && connected)

  victim.start()
  for (let ms = 0; ms < maxConnectingMs && !others.every(isConnected); ms += 5) await setTimeout(5)
  return !others.some(hasLeft)
}

/** One member restarts. If f allows it, another one attacks or is lost for good. All others must finish. */
export async function playEnding(
  swarm: VirtualSwarm,
  settings: SwarmInput,
  attack: string | undefined,
): Promise<void> {
  const { random } = swarm
  // Half of the runs end with the last step of a block.
  const steps = random.below(2) === 0 ? 8 : 7 + 2 * random.below(2)
  const members = await swarm.gather({ ...settings, training: { steps }, saveEverySteps: 2 }, attack)
  for (const machine of members) machine.gradientMs = 100 + random.below(400)
  const staying = settings.f === 0 ? members : members.slice(0, -1)
  const victim = swarm.at(random.below(staying.length))
  const nearEnd = async (machine: Machine) => {
    const step = steps - random.below(3)
    await swarm.until(
      () => machine.life.outcome ?? Math.max(machine.step, (machine.status?.step ?? 0) + 1) >= step,
    )
    await setTimeout(500 * random.uniform())
  }
  const lose = async (machine: Machine) => {
    await nearEnd(machine)
    machine.kill()
  }
  const restart = async () => {
    await lose(victim)
    await setTimeout(deadlineMs * random.uniform() ** 3)
    return restartInTime(victim, staying)
  }
  const isLosing = settings.f !== 0 && attack === undefined
  const [isInTime] = await Promise.all([restart(), isLosing && lose(swarm.at(-1))])
  // Also not covered (src/daemon/recovery/README.md): the victim's own message may be one of only n - f in the last exchange.
  const overhears = /^(learn|monna|local-steps)/.test(founding(settings).swarm.protocol.text)
  const lacksOwn =
    overhears && victim.lives[0]?.signed.some(({ step, phase }) => phase === 'model' && step >= steps)
  await swarm.finish(staying.filter((machine) => (isInTime && !lacksOwn) || machine !== victim))
}
