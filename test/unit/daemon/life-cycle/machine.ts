/** An honest peer's machine: its disk, its clock, its operator's requests, and the process that runs on it. */
import type { Proposal, ProvenChange } from '../../../../src/peer/membership/roster-change.ts'
import { type ChangedRoster, hasMember } from '../../../../src/peer/membership/roster-history.ts'
import { RosterVotes } from '../../../../src/peer/membership/roster-votes.ts'
import { Disk, type Files } from './disk.ts'
import { Participant, type Surroundings } from './participant.ts'
import { type Endpoint, type Id, type Message, signAs, type World } from './world.ts'

export class Machine implements Endpoint, Surroundings {
  readonly id: Id
  readonly disk: Disk
  life = 0
  isAsleep = false
  clockOffset = 0
  lastPublished = 0
  forgottenUntil = 0
  /** A backup of the disk. */
  copy: Files | undefined
  wasRestored = false
  /** Undefined while no process runs. */
  votes: RosterVotes | undefined
  /** Undefined while the process changes its roster, or is not a member. */
  participant: Participant | undefined
  readonly #world: World
  /** Called when this machine forgets the messages of others. */
  readonly #onForget: () => void
  readonly #requests: Proposal[] = []
  /** The number of each peer's latest roster message. A daemon sends these messages one after another. */
  readonly #orders = new Map<Id, number>()
  #order = 0
  #roster: ChangedRoster | undefined
  #model: Files['model']

  constructor(world: World, id: Id, onForget: () => void) {
    this.#world = world
    this.id = id
    this.#onForget = onForget
    this.disk = new Disk(world)
    this.#model = this.disk.files.model
    world.endpoints.set(id, this)
  }

  get isAwake(): boolean {
    return this.votes !== undefined && !this.isAsleep
  }

  get changes(): readonly ProvenChange[] {
    return this.votes?.history.changes ?? []
  }

  describe(): string {
    if (this.participant === undefined) return `${this.id} takes no part`
    const { roster, rules, model } = this.participant
    return `${this.id} in ${roster}: ${rules.mode} ${rules.at} after model ${model.step}, reached ${rules.reached}`
  }

  start(): void {
    if (this.votes !== undefined) return
    if (this.life++ > 0) this.#world.counts.restarts++
    this.isAsleep = false
    this.#model = this.disk.files.model
    const history = this.#world.historyOf(this.disk.files.changes)
    this.votes = new RosterVotes({
      self: this.id,
      history,
      sign: (message) => signAs(this.id, message),
      supported: () => this.#requests,
      onChange: () => {
        for (const peer of this.#world.endpoints.keys()) this.#sendRoster(peer)
        if (history.current !== this.#roster) this.#enter(history.current)
      },
    })
    this.votes.renew()
  }

  crash(isPowerCut: boolean): void {
    this.disk.crash(isPowerCut)
    this.#leave()
    this.votes = undefined
    this.life++
  }

  request(proposal: Proposal): void {
    this.#requests.push(proposal)
    this.votes?.renew()
  }

  connect(peer: Id): void {
    if (!this.#world.isLinked(this.id, peer)) return
    this.#sendRoster(peer)
    this.participant?.connect(peer)
  }

  receive(sender: Id, message: Message): void {
    if (message.is !== 'roster') {
      this.participant?.receive(sender, message)
      return
    }
    if (message.order < (this.#orders.get(sender) ?? 0)) return
    this.#orders.set(sender, message.order)
    for (const proven of message.changes) this.votes?.takeChange(proven)
    this.votes?.takeVotes(sender, message.votes)
  }

  #sendRoster(peer: Id): void {
    const { changes } = this
    const votes = this.votes?.own ?? []
    if (changes.length + votes.length > 0)
      this.#world.send(this.id, peer, { is: 'roster', order: this.#order++, changes, votes })
  }

  #leave(): void {
    if (this.participant === undefined) return
    this.#model = this.participant.model
    this.participant.hasEnded = true
    this.participant = undefined
    this.#onForget()
  }

  /** Like a daemon, waits for a reservation that is being written, but not until the changes are on disk. */
  #enter(roster: ChangedRoster): void {
    this.#leave()
    this.#roster = roster
    this.disk.write({}, () => {
      if (this.#roster === roster && hasMember(roster, this.id))
        this.participant = new Participant(this.#world, this, roster, this.#model)
    })
    this.disk.write({ changes: this.changes })
  }
}
