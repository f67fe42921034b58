/** What must hold in a run, whatever its faults are. Nothing here depends on time. */
import type { DaemonStatus } from '../../../src/results/status/status.ts'
import { type CheckKind, checkKinds, type HeldModel, HeldModels } from '../lost-training/held-models.ts'
import type { RoundLength } from '../lost-training/round-length.ts'

/** How much accuracy a model may lack, compared with a run without faults. */
export const accuracyTolerance = 0.03

/** Collects the violations of one run. Callers report only honest members. */
export class Invariants {
  readonly violations = new Set<string>()
  readonly heldModels: HeldModels
  /** The number of trainings that `heldModels` has checked. */
  readonly checks = new Map<CheckKind, number>(checkKinds.map((kind) => [kind, 0]))
  readonly #digests = new Map<string, string>()

  constructor(f: number, roundLength?: RoundLength) {
    this.heldModels = new HeldModels(
      f,
      (kind) => this.checks.set(kind, (this.checks.get(kind) ?? 0) + 1),
      roundLength,
    )
  }

  /** The number of messages that were checked for equivocation. */
  get messages(): number {
    return this.#digests.size
  }

  /** Nobody signs two messages under one tag, in any of its processes. */
  signed(member: string, tag: string, digest: string): void {
    const key = `${member} ${tag}`
    if ((this.#digests.get(key) ?? digest) !== digest)
      this.violations.add(`${member} equivocated under ${tag}`)
    this.#digests.set(key, digest)
  }

  /** Nobody but the attacker is blamed. */
  blamed(member: string, faults: DaemonStatus['faults'], attacker: string | undefined): void {
    for (const { peer, code } of faults)
      if (peer !== attacker) this.violations.add(`${member} blamed the honest ${peer} for ${code}`)
  }

  /** Nobody trains from a model older than the newest one that f + 1 reachable members hold. */
  trains(member: string, model: HeldModel): void {
    const evidence = this.heldModels.trains(member, model)
    if (evidence !== undefined) this.violations.add(evidence)
  }

  /** After the last fault, which ended at `calmFrom`, every honest member has used a vector of every other. */
  heard(member: string, lastHeard: ReadonlyMap<string, number>, calmFrom: number): void {
    for (const [other, step] of lastHeard)
      if (step <= calmFrom)
        this.violations.add(`${member} lost ${other}: it last used its vector in step ${step}`)
  }

  /** The final model is as good as without faults. */
  finished(member: string, accuracy: number, reference: number): void {
    if (!(accuracy >= reference - accuracyTolerance))
      this.violations.add(`${member} ended with accuracy ${accuracy}, against ${reference} without faults`)
  }
}
