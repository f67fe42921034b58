/** Gives attacks the loss and the gradient of a model: from one learner, or from the samples of several. */
import type { Learner, Probe, ProbeFunction } from '../../model/learner.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { allFinite } from '../../util/typed-array.ts'
import type { AttackLog } from '../attack-log.ts'
import { combine32 } from './float32-vectors.ts'

/** The samples that several learners probe together. */
const pooledSamples = 200

/** Returns a learner's probe. It resolves with undefined if the learner has none. */
export function probeOf(learner: Learner): ProbeFunction {
  return async (options) => learner.probe?.(options)
}

/** Returns the mean of the learners' probes. Each contributes an equal part of the samples, if it has any. */
export function pooledProbe(learners: () => readonly Learner[]): ProbeFunction {
  return async ({ samples = pooledSamples, ...options }) => {
    const all = learners()
    const parts: Probe[] = []
    for (const learner of all) {
      const part = await probeOf(learner)({ ...options, samples: Math.ceil(samples / all.length) })
      if (part !== undefined) parts.push(part)
    }
    if (parts.length <= 1) return parts[0]
    if (parts.some(({ gradient }) => gradient.length !== options.model.length))
      throw new TypeError('a gradient has the wrong length')
    return {
      loss: parts.reduce((sum, { loss }) => sum + loss, 0) / parts.length,
      gradient: combine32(
        parts.map(({ gradient }) => gradient),
        parts.map(() => 1 / parts.length),
      ),
      ...(parts.some(({ ignoresMode }) => ignoresMode) && { ignoresMode: true }),
    }
  }
}

/**
 * Returns a probe for an attack. It rejects only if the attack's request is wrong. If the learner gives no usable
 * gradient, it resolves with undefined, and `log` records the reason for a warning.
 */
export function checkedProbe(probe: ProbeFunction, dimension: number, log: AttackLog): ProbeFunction {
  return async (options) => {
    const { model, objective, mode = 'eval', draw = 0, samples = 1 } = options ?? {}
    if (!(model instanceof Float32Array) || model.length !== dimension)
      throw new TypeError(`probe needs a model that is a Float32Array of ${dimension} values`)
    if (objective !== 'loss' && objective !== 'margin')
      throw new TypeError('probe needs the objective "loss" or "margin"')
    if (mode !== 'eval' && mode !== 'train') throw new TypeError('probe needs the mode "eval" or "train"')
    if (!Number.isSafeInteger(draw) || draw < 0) throw new TypeError('probe needs a whole draw from 0 on')
    if (!Number.isInteger(samples) || samples < 1 || samples > maxSamples)
      throw new TypeError(`probe takes 1 to ${maxSamples} samples`)
    const answer = await probe(options).then(
      (found) => faultOf(found, model.length) ?? found,
      (error) => `the learner failed: ${reasonOf(error)}`,
    )
    if (typeof answer === 'string') return void log.addProbe(answer)

    log.addProbe(undefined, answer?.ignoresMode)
    return answer
  }
}

/** A probe draws the indices of all its samples at once. */
const maxSamples = 1_000_000

function faultOf(found: Probe | undefined, dimension: number): string | undefined {
  if (found === undefined) return 'the learner offers none'
  const gradient = found?.gradient
  if (!(gradient instanceof Float32Array) || gradient.length !== dimension)
    return `the learner's answer has no Float32Array of ${dimension} values`
  return allFinite(gradient) ? undefined : 'the gradient is not finite'
}
