/** Runs one arm whose members train with the user's script. */
import { existsSync } from 'node:fs'
import { needsTwins } from '../../../attack/gradient/attack-team.ts'
import { openScriptFolders, scenarioDataOption } from '../../../daemon/project/script-folders.ts'
import type { CopySource } from '../../../daemon/project/snapshot.ts'
import { unflatten } from '../../../model/flatten.ts'
import type { Learner } from '../../../model/learner.ts'
import { chosenIdentity } from '../../../model/trainer/script-environment.ts'
import { digestOfTensors } from '../../../results/record/weights.ts'
import { scenarioError } from '../../errors.ts'
import { type ArmResult, findRefusal, type RunArmOptions, runWithLearners } from '../../runs/run-arm.ts'
import { planOfArm, type ResolvedArm, resolveArm } from '../../scenarios/resolve-arm.ts'
import type { ArmSettings } from '../../scenarios/scenario-schema.ts'
import { scriptDatasets } from '../../scenarios/script-arm.ts'
import { isSweepFile } from '../sweep-directory.ts'
import { type RunFileOptions, RunFiles } from './run-files.ts'
import { SimulatedScripts } from './simulated-scripts.ts'

/** What a run gets only within a sweep. */
export interface SweepParts {
  readonly snapshot?: CopySource | undefined
  readonly kept?: RunFileOptions | undefined
  /** Gets what the user should know before the run has trained. */
  readonly onNotice?: ((sentence: string) => void) | undefined
}

/** A daemon allows a day. A simulation has many runs, and a user who waits for them. */
const defaultTimeoutMs = 600_000

const noEvaluation =
  'The script passes no evaluate to join, so its runs will have no accuracy and no loss. Stop with Ctrl-C, and add one (docs/guides/scripts.md).'

/** Timers of Node.js with a longer delay fire at once. */
const maxTimeoutMs = 2 ** 31 - 1

/** @throws SCENARIO_TRAINER_FAILED, SCENARIO_BAD_VALUE, SWARM_*, COMMAND_NOT_WRITTEN */
export async function runScriptArm(
  settings: ArmSettings,
  command: string,
  options: RunArmOptions,
  { snapshot, kept, onNotice }: SweepParts = {},
): Promise<ArmResult> {
  const { directory = '.', scratch, trainerTimeoutMs = defaultTimeoutMs } = options
  const arm = resolveArm(settings)
  const refusal = findRefusal(arm, planOfArm(arm), whyImpossible(arm))
  if (refusal !== undefined) return refusal
  checkSurroundings(settings)

  const failure = new AbortController()
  const { signal } = failure
  const timeoutMs = Math.min(trainerTimeoutMs, maxTimeoutMs)
  const datasets = scriptDatasets(settings)
  await using folders = await openScriptFolders(directory, {
    command,
    dataOption: scenarioDataOption,
    members: Array.from({ length: settings.n }, (_, i) => i + 1),
    datasets,
    isOwn: isSweepFile,
    snapshot,
    scratch,
    signal,
  })
  const files = kept && new RunFiles(kept, settings.n)
  await using swarm = new SimulatedScripts(arm, { command, folders, files, timeoutMs, failure })

  // The simulator ignores an attacker's errors. If its script has failed, neither a result nor a stall is an answer.
  const result = await train(arm, swarm, options, { files, onNotice }).finally(() => signal.throwIfAborted())
  const warnings = [...swarm.warnings, ...(files?.warnings ?? []), ...(await folders.checkOriginals())]
  return warnings.length === 0 ? result : { ...result, warnings }
}

async function train(
  arm: ResolvedArm,
  swarm: SimulatedScripts,
  options: RunArmOptions,
  { files, onNotice }: Pick<SweepParts, 'onNotice'> & { readonly files: RunFiles | undefined },
): Promise<ArmResult> {
  const members = await swarm.start()
  if (arm.honest.some((position) => !swarm.member(position).trainer.evaluates)) onNotice?.(noEvaluation)
  await using memory = swarm.openMemory()

  // Daemons evaluate the initial model too, which may advance a script's random numbers.
  if (arm.settings.evaluation.everySteps > 0)
    await Promise.all(arm.honest.map((position) => members.measure(position)))

  let model: string | undefined
  const onTrained = async (position: number, learner: Learner) => {
    if (model === undefined) {
      const { trainer } = swarm.member(position)
      const parameters = await learner.parameters()
      model = await digestOfTensors(unflatten(parameters, trainer.layout))
      await files?.saveModel(trainer, parameters, swarm.statistics)
    }
    await options.onTrained?.(position, learner)
    await swarm.finish(position)
  }
  const result = await runWithLearners(arm, swarm.plan, members, { ...options, onTrained }, memory)
  return result.final && model ? { ...result, final: { ...result.final, model } } : result
}

/** Returns why scripts cannot run this arm. The other arms of a sweep still run. */
function whyImpossible({ protocol, attacks }: ResolvedArm): string | undefined {
  if (protocol.servers.length > 0 || protocol.data === 'shared')
    return `Simulated scripts need a protocol without servers and shared data. Rehearse ${protocol.text} instead.`

  for (const { name, poison, samples } of attacks.values()) {
    if (poison !== undefined)
      return `${name} changes the training data, which only the script reads. Name poisoned data in task.datasets instead.`
    if (needsTwins(samples))
      return `samples=${samples} must predict the batches, which only the script knows. Use samples=all.`
  }
  return undefined
}

function checkSurroundings(settings: ArmSettings): void {
  const missing = scriptDatasets(settings).find((path) => !existsSync(path))
  if (missing !== undefined) {
    const field = settings.task.datasets ? 'an entry of task.datasets' : 'task.data'
    const allowed = 'the path of a file or directory, from the working directory'
    throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field, value: `"${missing}"`, allowed })
  }

  const { member } = chosenIdentity()
  if (member !== undefined) {
    const allowed = 'unset, because each simulated member needs a number of its own'
    throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field: 'MEDOID_MEMBER', value: `${member}`, allowed })
  }
}
