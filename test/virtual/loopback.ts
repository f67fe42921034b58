/** Hosts of test/unit/peer/loopback.ts in virtual time, for tests whose outcome depends on a timer. */
import { VirtualClock } from '../../src/lab/simulator/virtual-clock.ts'
import { seededRandom } from '../../src/util/prng.ts'
import { VirtualNetwork } from './network.ts'
import { VirtualProcess } from './process.ts'
import { installSystem } from './system.ts'

/** Periodic timers would keep a scenario that hangs running for ever. */
const maxEvents = 1_000_000

/** Plays `scenario` in one virtual process, which has no files. The seed determines everything, also the keys. */
export async function onVirtualLoopback(
  seed: number,
  scenario: (network: VirtualNetwork) => Promise<void>,
): Promise<void> {
  const [clock, network] = [new VirtualClock(), new VirtualNetwork()]
  const host = { ip: '127.0.0.1', isPowered: true, clockOffsetMs: 0 }
  network.hosts.set(host.ip, host)
  const process = new VirtualProcess(clock, host, seededRandom(seed, 'virtual loopback'))
  const uninstall = installSystem({ network, disks: [] }, {})
  try {
    await clock.until(new Promise((resolve) => process.enter(() => resolve(scenario(network)))), {
      maxEvents,
    })
  } finally {
    uninstall()
  }
}
