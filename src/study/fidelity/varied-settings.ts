/** Finds the settings that a study varies in vain. Its table would list equal runs as different experiments. */

import type { RunFlag } from '../../results/dashboard/study/results.ts'
import type { ConfigValue } from '../../settings/config.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { whyNoEffect } from '../../settings/swarm-file/script-effects.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import type { StudyRequest } from '../history.ts'
import { type ProposedRun, swarmOfRun } from '../run-settings.ts'
import type { Study } from '../study-file.ts'
import { listedValues } from '../terms.ts'

type Changes = StudyRequest['set']

/** A study with more combinations gets the benefit of the doubt. `study add` still checks each run. */
const maxCombinations = 500

/** Returns a warning for each varied setting that has no effect in any run that the study allows. */
export function idleVariations(study: Study): CodedError[] {
  return Object.keys(study.terms.vary).flatMap((path) => findIdleVariation(study, path) ?? [])
}

function findIdleVariation(study: Study, path: string): CodedError | undefined {
  const plain = swarmOfRun(study, { number: 1, request: { set: {} } })
  const noEffect = whyNoEffect(path, plain)
  if (noEffect === undefined) return undefined
  const choices = Object.entries(study.terms.vary)
    .filter(([other]) => other !== 'seed' && !other.startsWith('config.'))
    .map(([other, values]) => [other, listedValues(values)] as const)
  let count = 0
  for (const set of noEffect.isFinal ? [] : combinationsOf(choices)) {
    const swarm = swarmIfValid(study, { number: 1, request: { set } })
    if (++count > maxCombinations || (swarm && whyNoEffect(path, swarm) === undefined)) return undefined
  }
  const { reason, remedy } = noEffect
  return swarmError({ code: 'SWARM_NO_EFFECT', paths: [path], reason, remedy, isVaried: true })
}

/** Each setting also keeps its default. */
function* combinationsOf([first, ...rest]: readonly (readonly [
  string,
  ConfigValue[],
])[]): Generator<Changes> {
  if (first === undefined) return yield {}
  const [path, values] = first
  for (const set of combinationsOf(rest)) {
    yield set
    for (const value of values) yield { ...set, [path]: value }
  }
}

/** Flags the values that were asked for in a run, but have no effect beside its other settings. */
export function idleSettingFlags(study: Study, run: ProposedRun): RunFlag[] {
  const swarm = swarmIfValid(study, run)
  return Object.keys(run.request.set).flatMap((path): RunFlag[] => {
    const noEffect = swarm && whyNoEffect(path, swarm)
    return noEffect ? [{ kind: 'no effect', text: `${path} has no effect, because ${noEffect.reason}.` }] : []
  })
}

/** Values that are valid by themselves may not go together, and a refused run has no valid settings. */
function swarmIfValid(study: Study, run: ProposedRun): ResolvedSwarm | undefined {
  try {
    return swarmOfRun(study, run)
  } catch (error) {
    if (isCodedError(error)) return undefined
    throw error
  }
}
