/** Fine-tunes the swarm's model with a member's script, and saves the candidate that its `validate` prefers. */

import { formatNote, frozenNote, writeModel } from '../../model/files/model-file.ts'
import { printable } from '../../util/coded-error.ts'
import { metricAmong } from '../../util/metric-names.ts'
import type { BestMetric } from '../state/best-round.ts'
import { keepForeignModel } from '../state/foreign-files.ts'
import { buildCandidate, CheckpointCollector, type Checkpoints, type Ingredients } from './blends.ts'
import { chooseEntrant, choosingMetric, measureCandidates } from './contest.ts'
import { verdictError } from './errors.ts'
import type { LoneRun } from './lone-run.ts'
import { type LoneScript, unlessDiverged } from './lone-script.ts'
import { ownModelOf, ownNotes, type Personalised } from './personalised-model.ts'
import { type Tested, valuesOf } from './scores.ts'

export interface PersonaliseOptions {
  /** The rounds of fine-tuning. */
  readonly rounds: number
  /** The metric that the user has named. */
  readonly metric?: BestMetric | undefined
  /** The baseline's checkpoints, if there is one. */
  readonly baseline?: Checkpoints | undefined
}

/** @throws MODEL_TRAINER_*, MODEL_FILE_FAILED, COMMAND_NO_OWN_MODEL, COMMAND_NO_LOCAL_TENSORS */
export async function personaliseScript(
  lone: LoneScript,
  options: PersonaliseOptions,
): Promise<Personalised> {
  const { rounds, metric, baseline } = options
  const tuned = await lone.withScript('own', rounds, async (run) => {
    if (run.lacksLocalTensors) throw verdictError({ code: 'COMMAND_NO_LOCAL_TENSORS' })
    const global = await run.readGlobalModel()
    const heldOut = await run.evaluate(global, 'validate')
    // This would otherwise show only after the training, which may take hours.
    const chooser = choosingMetric([...valuesOf(heldOut).keys(), ...(heldOut.reported ?? [])], metric)
    if (chooser === undefined) throw verdictError({ code: 'COMMAND_NO_OWN_MODEL' })
    if (metric && !metricAmong([chooser.name], metric)) lone.warn(unvalidatedMetric(metric, chooser))

    const model = global.slice()
    const collector = new CheckpointCollector('swarm', rounds, run.tensors)
    const onRound = (round: number) => collector.add(model, round)
    await run.train(model, { rounds, onRound }).catch(unlessDiverged)

    const ingredients = { ...run.tensors, global, swarm: collector.checkpoints, first: baseline }
    const { needsMeasuring, script } = run
    // Further passes could overrun the script's schedule, and a script that has diverged is ended.
    const needsNewProcess = script.hasFailed || (needsMeasuring && modelsToMeasure(ingredients).length > 0)
    const result = needsNewProcess ? undefined : await saveBest(lone, run, ingredients, heldOut, metric)
    return { ingredients, heldOut, needsMeasuring, result }
  })

  const { ingredients, heldOut, needsMeasuring } = tuned
  const chooseAmong = (some: Ingredients) =>
    lone.withMeasured('own', needsMeasuring ? modelsToMeasure(some) : [], (run) =>
      saveBest(lone, run, some, heldOut, metric),
    )
  // A checkpoint just before a divergence may have no finite statistics. Its training then drops out.
  return (
    tuned.result ??
    (await chooseAmong(ingredients).catch(unlessDiverged)) ??
    (await chooseAmong({ ...ingredients, swarm: undefined }).catch(unlessDiverged)) ??
    chooseAmong({ ...ingredients, swarm: undefined, first: undefined })
  )
}

function unvalidatedMetric(named: BestMetric, chooser: BestMetric) {
  return verdictError({
    code: 'COMMAND_IDLE_OPTION',
    option: 'For the personalised model, --metric',
    reason: `validate returns no ${printable(named.name, 64)}`,
    remedy: `So the ${printable(chooser.name, 64)} chooses. To change that, return it there too, delete own.safetensors, and repeat the command`,
  })
}

/** The baseline has measured its last checkpoint itself. A blend mixes statistics that were both measured. */
function modelsToMeasure({ swarm, first }: Ingredients): Float32Array[] {
  const models = new Set([swarm?.average, swarm?.last, first?.average])
  return [...models].filter((model): model is Float32Array => model !== undefined && model !== first?.last)
}

/** Saves the best candidate, and tests it if the script can. */
async function saveBest(
  { data, settings }: LoneScript,
  run: LoneRun,
  ingredients: Ingredients,
  globalHeldOut: Tested,
  metric: BestMetric | undefined,
): Promise<Personalised> {
  const entrants = await measureCandidates(ingredients, globalHeldOut, (model) =>
    run.evaluate(model, 'validate'),
  )
  const winner = chooseEntrant(entrants, metric)
  const model = buildCandidate(winner.candidate, ingredients)
  const ownModel = ownModelOf(data, winner, winner.heldOut.samples || null)
  const own = run.script.evaluates ? await run.evaluate(model) : undefined
  const isGlobal = model === ingredients.global
  const together = own?.cases && (isGlobal ? own : await run.evaluate(ingredients.global))

  await keepForeignModel(data, 'own.safetensors')
  await writeModel(ownModel.path, { name: 'model of the script', ...run.tensors }, model, {
    ...formatNote,
    ...frozenNote(run.script.tensors.script),
    ...(await ownNotes(data, ownModel, settings.privacy !== undefined)),
  })
  return { ownModel, heldOut: { together: globalHeldOut, best: winner.heldOut }, own, together }
}
