/** A short run with failures in its last steps, and in the exchange of the final models. */
import { setTimeout } from 'node:timers/promises'
import type { SwarmInput } from '../../src/swarm-file/swarm-schema.ts'
import type { Machine } from './machine.ts'
import { deadlineMs, founding, type VirtualSwarm } from './swarm.ts'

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
  /** Returns false if others have left in the meantime. Nobody can return to a run that has ended. */
  const restart = async () => {
    await lose(victim)
    await setTimeout(deadlineMs * random.uniform() ** 3)
    victim.start()
    await setTimeout(200)
    return members.every(({ life }) => life.outcome !== 'done')
  }
  const isLosing = settings.f !== 0 && attack === undefined
  const [isInTime] = await Promise.all([restart(), isLosing && lose(swarm.at(-1))])
  // Also not covered (src/daemon/recovery/README.md): the victim's own message may be one of only n - f in the last exchange.
  const overhears = /^(learn|monna|local-steps)/.test(founding(settings).swarm.protocol.text)
  const lacksOwn =
    overhears && victim.lives[0]?.signed.some(({ step, phase }) => phase === 'model' && step >= steps)
  await swarm.finish(staying.filter((machine) => (isInTime && !lacksOwn) || machine !== victim))
}
