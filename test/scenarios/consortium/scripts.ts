/** The training scripts of a consortium's daemons. They record every model that they get. */
import { setTimeout } from 'node:timers/promises'
import type { Milliseconds, Step } from '../../../src/messaging/mesh.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import {
  type ExternalLearner,
  type Learner,
  type ScriptHealth,
  wrapLearner,
} from '../../../src/model/learner.ts'
import { trainingMsOf } from './accidents.ts'
import { firstModel, scriptModelOf, siteLearner } from './consortium.ts'
import type { RunLog } from './run-log.ts'

export interface Training {
  readonly site: number
  readonly round: Step
  readonly atMs: Milliseconds
  readonly model: Float32Array
}

export class Scripts {
  /** In the order of their beginnings. */
  readonly trainings: Training[] = []
  /** The learner of each site's latest process. */
  readonly learners = new Map<number, Learner>()
  readonly #log: RunLog

  constructor(log: RunLog) {
    this.#log = log
  }

  /** A daemon takes a learner with `firstModel` for a training script. */
  start(site: number): ExternalLearner {
    const log = this.#log
    const { consortium } = log
    const { dimension, accidents, stopsAt = Number.POSITIVE_INFINITY } = consortium
    const crash = accidents.find(({ kind, sites }) => kind === 'crash' && sites.includes(site))
    const learner = siteLearner(consortium, site)
    this.learners.set(site, learner)
    const leaving = Promise.withResolvers<void>()
    let health: ScriptHealth = 'sound'
    const timed = wrapLearner(learner, {
      size: () => Number(consortium.sites[site]?.size),
      wantsToEnd: leaving.promise,
      gradient: async (options) => {
        const round = options.step
        if (health === 'left') return new Float32Array(dimension)
        log.beginTraining(site, round)
        this.trainings.push({ site, round, atMs: log.clock.now(), model: await learner.parameters() })
        if (round >= stopsAt) {
          health = 'left'
          leaving.resolve()
          return new Float32Array(dimension)
        }
        if (crash !== undefined && round >= crash.round) health = 'restarting'
        const gradient = await learner.gradient(options)
        await setTimeout(trainingMsOf(consortium, site, round))
        return gradient
      },
      // A daemon applies zeros to a round for which it holds back a late result.
      apply: (direction, step) => {
        if (direction.some((value) => value !== 0)) log.endTraining(site)
        return learner.apply(direction, step)
      },
    })
    const script = scriptModelOf(consortium)
    const tensors = [
      { name: 'weights', shape: [dimension - script.buffers] },
      { name: 'exact', shape: [script.buffers] },
    ]
    const layout = layoutOf(tensors).filter(({ start, end }) => start < end)
    return { ...timed, firstModel, layout, script, health: () => health }
  }
}
