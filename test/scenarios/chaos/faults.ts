/** The faults of a run: which, when, and how each is made. */
import { permutation, seededRandom } from '../../../src/util/prng.ts'
import { delayPackets, filterPackets, type Repair } from '../hosts/link-faults.ts'
import type { Member } from './member.ts'

type Inject = (
  victims: readonly Member[],
  all: readonly Member[],
  strength: number,
) => (Repair | Promise<Repair>)[]

const separate: Inject = (victims, all) =>
  all.map((member) => {
    const others = all.filter((other) => victims.includes(other) !== victims.includes(member))
    return filterPackets(member.host, `ip saddr { ${others.map(({ ip }) => ip).join(', ')} } drop`)
  })

/** For each kind of fault, how it is made, and the largest number of its victims. */
export const faultKinds = {
  kill: { most: 2, inject: (victims) => victims.map((member) => member.kill()) },
  'lost directory': { most: 1, inject: (victims) => victims.map((member) => member.loseDirectory()) },
  'old backup': { most: 1, inject: (victims) => victims.map((member) => member.restoreBackup()) },
  stop: { most: 2, inject: (victims) => victims.map((member) => member.stop()) },
  'full disk': { most: 1, inject: (victims) => victims.map((member) => member.fillDisk()) },
  partition: { most: 4, inject: separate },
  delay: {
    most: 3,
    inject: (victims, _, strength) => victims.map(({ host }) => delayPackets(host, 20 + 480 * strength)),
  },
  loss: {
    most: 3,
    inject: (victims, _, strength) =>
      victims.map(({ host }) =>
        filterPackets(host, `numgen random mod 100 <= ${Math.floor(30 * strength)} drop`),
      ),
  },
  resets: {
    most: 1,
    inject: (victims) =>
      victims.map(({ host }) => filterPackets(host, 'meta l4proto tcp reject with tcp reset')),
  },
} as const satisfies Record<string, { readonly most: number; readonly inject: Inject }>

/** The kinds after which a member lacks files, and does not know which messages it has signed. */
const losesFiles = ({ kind }: Fault) => kind === 'lost directory' || kind === 'old backup'

/** Whether a running victim may be unable to reach others. */
export const disturbsLinks = (fault: Fault) =>
  !losesFiles(fault) && fault.kind !== 'kill' && fault.kind !== 'full disk'

/** One planned fault. Its times are in ticks; an undisturbed swarm takes one step in a tick. */
export interface Fault {
  readonly kind: keyof typeof faultKinds
  readonly victims: readonly number[]
  readonly from: number
  readonly until: number
  /** From 0 to 1, for delay and loss. For an old backup, the share of the run so far that it lacks. */
  readonly strength: number
}

/** Every 4 ticks a fault of 0.4 to 20 ticks, each kind equally often. Every 120 ticks all members are killed at once. */
function mixed(seed: number, ticks: number, n: number): Fault[] {
  const random = seededRandom(seed, 'faults')
  const kinds = Object.keys(faultKinds) as Fault['kind'][]
  const faults: Fault[] = []
  for (let tick = 0; tick < ticks; )
    for (const index of permutation(kinds.length, random)) {
      const kind = kinds[index] ?? 'kill'
      const victims = [...permutation(n, random)].slice(0, 1 + random.below(faultKinds[kind].most))
      const from = tick + 4 * random.uniform()
      faults.push({
        kind,
        victims,
        from,
        until: from + 0.4 * 50 ** random.uniform(),
        strength: random.uniform(),
      })
      tick += 4
    }
  const everybody = Array.from({ length: n }, (_, i) => i)
  for (let from = 40 + 40 * random.uniform(); from < ticks; from += 120)
    faults.push({ kind: 'kill', victims: everybody, from, until: from + 1, strength: 1 })
  const powerCuts = faults.filter(({ victims }) => victims.length === n)
  // If all others have forgotten its messages too, a member without its files may equivocate (docs/guides/outages.md).
  const isNearPowerCut = ({ from, until }: Fault) =>
    powerCuts.some((cut) => from - 8 < cut.from && cut.from < until + 8)
  return faults.filter((fault) => !(losesFiles(fault) && isNearPowerCut(fault)))
}

/** Every 50 ticks the next member is killed, stopped or cut off, for 1 to 100 ticks. */
function absences(seed: number, ticks: number, n: number): Fault[] {
  const random = seededRandom(seed, 'faults')
  return Array.from({ length: Math.ceil(ticks / 50) }, (_, i) => ({
    kind: (['kill', 'stop', 'partition'] as const)[i % 3] ?? 'kill',
    victims: [i % n],
    from: 50 * i,
    until: 50 * i + 1 + random.below(100),
    strength: 1,
  }))
}

/** The values of `--faults`. */
export const schedules = { mixed, absences, none: (): Fault[] => [] }

/** The faults of a seed. All of them end within `ticks`. */
export function planFaults(
  schedule: keyof typeof schedules,
  seed: number,
  ticks: number,
  n: number,
): Fault[] {
  return schedules[schedule](seed, ticks, n)
    .filter(({ from }) => from < ticks)
    .map((fault) => ({ ...fault, until: Math.min(ticks, fault.until) }))
}
