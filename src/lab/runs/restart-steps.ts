/**
 * Chooses the step at which a crashed member resumes. It must not repeat a step in which it has published, because it
 * could contradict a message that it signed before the crash.
 *
 * The simulator does not run the daemon's recovery protocol. A run therefore stalls if another crash makes the others
 * wait in a step that the new process skips.
 */
import type { StepReport } from '../../agreement/step-report.ts'
import type { Mesh, PeerId, Step } from '../../messaging/mesh.ts'
import { Quorums } from '../../messaging/quorums.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import { type RunSettings, runOptions } from '../../protocols/run-options.ts'

export class RestartSteps {
  /** The number of updates without which the swarm pauses. Absent if it does not pause. */
  readonly #quorum: number | undefined
  /** The highest step that an honest member has completed. */
  #newest: Step = 0
  /** The senders of the updates that this step has used. */
  #senders: readonly PeerId[]
  readonly #crashed = new Set<PeerId>()
  /** The latest step in which each member has published a message of a round. */
  readonly #published = new Map<PeerId, Step>()
  readonly #firstSteps = new Map<PeerId, Step>()

  constructor(settings: RunSettings, members: readonly PeerId[]) {
    const { protocol, plan } = settings
    const { wait } = runOptions(settings)
    const { quorum, quorumAmong } = new Quorums(members, plan).forRound(wait, plan.rule.minimum(plan.f))
    this.#quorum = protocol.localSteps !== undefined && quorumAmong !== undefined ? quorum : undefined
    this.#senders = quorumAmong ?? members
  }

  /** Returns the mesh for a member's process. */
  watch(mesh: Mesh, firstStep: Step): Mesh {
    const { self } = mesh
    this.#firstSteps.set(self, firstStep)
    if (this.#quorum === undefined) return mesh
    return wrapMesh(mesh, {
      publish: (tag, payload, options) => {
        if (tag.phase === 'gradient')
          this.#published.set(self, Math.max(tag.step, this.#published.get(self) ?? 0))
        return mesh.publish(tag, payload, options)
      },
    })
  }

  /** Whether `peer` has restarted, and begins after `step`. A daemon says so in its hello. */
  skips(peer: PeerId, step: Step): boolean {
    return (this.#firstSteps.get(peer) ?? 0) > step
  }

  addReport({ step, gradient }: StepReport): void {
    if (step <= this.#newest) return
    this.#newest = step
    this.#senders = gradient?.received ?? []
  }

  addCrash(peer: PeerId): void {
    this.#crashed.add(peer)
  }

  /** Returns a step that no honest member has reached, unless the others pause for `peer` in their current one. */
  restart(peer: PeerId): Step {
    const present = this.#senders.filter((sender) => !this.#crashed.has(sender))
    this.#crashed.delete(peer)
    if (present.length >= (this.#quorum ?? 0)) return this.#newest + 2
    return Math.max(this.#newest, this.#published.get(peer) ?? 0) + 1
  }
}
