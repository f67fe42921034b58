/**
 * Knows `medoid.partition` at each member. The roster assigns it, unless an operator has set `MEDOID_MEMBER`. Such a
 * member tells the others its partition. Their word changes only the status and a warning.
 */
import type { PeerId } from '../../messaging/mesh.ts'
import { partitionOf } from '../../model/trainer/partition.ts'
import { chosenIdentity } from '../../model/trainer/script-environment.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { GatheredSwarm } from './gather-members.ts'
import { numberedMembers, sharesVariable } from './member-number.ts'

interface Numbering {
  /** The number of changes of the roster. */
  readonly changes: number
  readonly numbered: readonly PeerId[]
  readonly partitionOfNumber: (member: number) => number
}

export class ScriptPartitions {
  readonly #self: PeerId
  readonly #settings: SwarmSettings
  readonly #gathered: GatheredSwarm
  readonly #log: Log
  readonly #chosenNumber = chosenIdentity().member
  /** The partitions that the others have chosen. It is undefined for a member that has kept the assigned one. */
  readonly #told = new Map<PeerId, number | undefined>()
  #cached: Numbering | undefined
  #hasWarned = false

  constructor(self: PeerId, settings: SwarmSettings, gathered: GatheredSwarm, log: Log) {
    this.#self = self
    this.#settings = settings
    this.#gathered = gathered
    this.#log = log
  }

  /** This member's partition, if its operator has chosen it. */
  get chosen(): number | undefined {
    return this.#chosenNumber && this.#numbering.partitionOfNumber(this.#chosenNumber)
  }

  hear(member: PeerId, chosen: number | undefined): void {
    this.#told.set(member, chosen)
    const [warning] = this.#hasWarned ? [] : this.warnings
    if (warning === undefined) return
    this.#hasWarned = true
    this.#log.warn(...logLineOf(warning))
  }

  /** Once any member has chosen its partition, the roster says nothing about a member that has not been heard. */
  get all(): Record<PeerId, number> {
    const { numbered, partitionOfNumber } = this.#numbering
    const told = new Map(this.#told).set(this.#self, this.chosen)
    const isAllAssigned = told.values().every((chosen) => chosen === undefined)
    return Object.fromEntries(
      this.#peers
        .filter((peer) => isAllAssigned || told.has(peer))
        .map((peer) => [peer, told.get(peer) ?? partitionOfNumber(numbered.indexOf(peer) + 1)]),
    )
  }

  /** Warns if another member has chosen the partition that the roster assigns to this one, while another is free. */
  get warnings(): CodedError[] {
    if (this.#chosenNumber !== undefined || !this.#told.values().some(Boolean)) return []
    const { all } = this
    const partition = all[this.#self]
    const member = this.#peers.find((peer) => this.#told.get(peer) === partition)
    if (partition === undefined || member === undefined || this.#peers.some((peer) => !(peer in all)))
      return []

    const { numbered, partitionOfNumber } = this.#numbering
    const taken = new Set(Object.values(all))
    const number = numbered.map((_, i) => i + 1).find((one) => !taken.has(partitionOfNumber(one)))
    if (number === undefined) return []
    const free = partitionOfNumber(number)
    return [daemonError({ code: 'DAEMON_SAME_PARTITION', member, partition, free, number })]
  }

  get #peers(): PeerId[] {
    return this.#gathered.history.current.members.map(({ peer }) => peer)
  }

  /** The status is read often, and the numbers come from the parsed swarm file. */
  get #numbering(): Numbering {
    const { changes } = this.#gathered.history
    if (this.#cached?.changes === changes.length) return this.#cached

    const membership = { ...this.#gathered.membership, changes: [...changes] }
    const shares = sharesVariable(this.#settings, membership).MEDOID_SHARES
    this.#cached = {
      changes: changes.length,
      numbered: numberedMembers(membership),
      partitionOfNumber: (member) => partitionOf({ member, members: this.#settings.n, shares }),
    }
    return this.#cached
  }
}
