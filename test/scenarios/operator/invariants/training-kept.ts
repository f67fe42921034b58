/** No member trains from a model older than the newest one that f + 1 training members hold. */
import { join } from 'node:path'
import { countRounds } from '../../lost-training/counters.ts'
import type { HeldModel } from '../../lost-training/held-models.ts'
import { readCheckpoint } from '../../lost-training/read-checkpoint.ts'
import { readText } from '../files.ts'
import type { Life } from '../life.ts'
import type { Site } from '../site.ts'

const invariant = 'no member trains from an outdated model'

/** A line of trainings.jsonl. All scripts append to this file, so it has their order. */
interface Training extends HeldModel {
  readonly site: string
}

/** Checks the trainings that have begun since the last call. */
export function checkTrainingKept(life: Life): void {
  for (const site of life.sites) if (!life.trainers.includes(site)) life.heldModels.stops(site.name)
  const lines = readText(join(life.root, 'trainings.jsonl')).split('\n').slice(life.checkedTrainings, -1)
  life.checkedTrainings += lines.length
  for (const line of lines) {
    const { site, ...model }: Training = JSON.parse(line)
    check(life, site, model)
  }
}

/** Call this before a member starts. Nobody trains until all run, so each stopped member will hold its checkpoint. */
export function noteCheckpoints(life: Life): void {
  if (life.setup.kind !== 'script') return
  checkTrainingKept(life)
  for (const site of life.trainers.filter(({ isRunning }) => !isRunning)) {
    const checkpoint = site.hasDamagedCheckpoint
      ? undefined
      : (readCheckpoint(site.state(), life.speeds) ?? life.firstModel)
    life.heldModels.starts(site.name, checkpoint)
  }
}

/** A loss in the last round shows only in the final model. */
export function checkFinalModel(life: Life, site: Site): void {
  checkTrainingKept(life)
  const { model } = site
  // A member that is started after the end does not train.
  if (model === undefined || site.report?.stepMs.length === 0) return
  const counts = countRounds(Float32Array.from(model.tensor('counters')), life.speeds)
  check(life, site.name, { round: model.step + 1, counts })
}

function check(life: Life, site: string, model: HeldModel): void {
  const evidence = life.heldModels.trains(site, model)
  life.expect(evidence === undefined, invariant, `${evidence}`)
}
