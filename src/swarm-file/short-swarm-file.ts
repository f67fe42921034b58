/** The short swarm files of `medoid init`: one line for each setting, and a brief comment on the main ones. */
import { stringify } from 'yaml'
import { valueAt } from '../util/settings-table.ts'
import { type SwarmSettings, settingRows, swarmSchema } from './swarm-schema.ts'

type Comments = Readonly<Record<string, string>>

/** The main settings of every swarm. */
export const commonComments: Comments = {
  edition: 'a constant',
  name: 'shown on the dashboard',
  n: 'members, the founder included',
  f: 'how many of them may fail or attack',
  'training.scriptMomentum': "extra momentum on top of a script's optimiser",
  'agreement.protocol': 'who sends what in a round',
  'agreement.rule': "combines the members' updates",
  'agreement.commitReveal': 'members fix their updates before they see any',
  'agreement.serverOptimiser': 'auto: Nesterov momentum, except for Flower apps; none: no momentum',
  lookupTables: 'embedding tables with a relaxed clamp: auto, none, or further names',
  'synchrony.late': 'honest members that may answer too late',
  'synchrony.waitForSlow': 'attackers cannot shut out a slow member by answering early',
  saveEverySteps: 'rounds between two saved models',
  'limits.inlineBytes': 'larger vectors are fetched, not gossiped',
  'membership.policy': 'open: anyone may join; listed: only the ids in peers',
  'membership.peers': 'the ids that medoid key prints at the other members',
  'membership.waitForAbsentMs': 'after this wait, listed members start without up to f of them',
  'membership.names': 'such as {12D3KooW...: Geneva}; or each member passes up --name',
}

/** These settings are written only if they have a value. */
const optionalComments: Comments = {
  'agreement.gradientBits': 'quantises gradients, unless the model is tiny: 4, 8, or 32 for float32',
  'agreement.equalModels': 'members round alike, which saves downloads',
  'agreement.boundedTraffic': 'an attacker causes few extra downloads',
  'agreement.measuringRound': "the last round only measures BatchNorm's statistics, if there are any",
  'agreement.sparseColumns': 'rare columns get a sound common deviation',
  'agreement.tableLeeway': 'lookupTables applies under LEARN',
  'synchrony.timetable': 'a round waits for members that train or restart',
  'synchrony.roundLimitMs': "the limit on a round's training: milliseconds, or a time such as 3h",
}

export const modelRuleComment = "combines the members' models"

const builtInComments: Comments = {
  ...commonComments,
  seed: 'for the initial model and the batches',
  'task.data': 'mnist, or own: each member passes up --dataset',
  'task.split': 'auto, own, or shares of one data set: iid, dirichlet',
  'data.kind': 'for own data: images, table, arrays or text',
  'data.target': 'for a table: the column to predict',
  model: 'a built-in model, or an ONNX file beside this one',
  weights: 'none, or a safetensors file with the initial weights',
  'training.steps': 'rounds',
  'training.batch': 'samples in a batch',
  'training.momentum': 'each member applies it to its own gradients',
  'training.learningRate.kind': 'constant, step, inverse or cosine',
  'training.learningRate.rate': 'the initial learning rate',
  'training.optimiser.kind': 'sgd, adam or adamw',
  'training.softMask': 'lowers the logits of the classes that a member lacks',
  'agreement.modelRule': modelRuleComment,
  'synchrony.policy': 'synchronous, quorum or reliable',
  'synchrony.deadlineMs': 'how long members wait for each other',
  'evaluation.everySteps': 'rounds between two evaluations',
}

/** Chooses the settings that a file shows although they have their defaults. */
export type ShownSettings = (path: string) => boolean

/** @param isShown by default all settings, because programs read and edit their lines */
export function formatShortSwarmFile(settings: SwarmSettings, isShown?: ShownSettings): string {
  return [
    '# A swarm of medoid. Start the founder with: medoid up --swarm <this file>',
    '# The main settings have a comment. docs/reference/SETTINGS.md explains all, and so does init --all-settings.',
    formatMainSettings(settings, builtInComments, () => true, isShown),
  ].join('\n')
}

/**
 * @param comments the settings that are written, if only as a comment, unless `isShown` leaves them out
 * @param isWanted whether to write another setting that has a value
 */
export function formatMainSettings(
  settings: SwarmSettings,
  comments: Comments,
  isWanted: (path: string, isDefault: boolean) => boolean,
  isShown: ShownSettings = () => true,
): string {
  const defaults = swarmSchema.parse({})
  const inline = (value: unknown) => stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trimEnd()
  const lines: string[] = []
  let open: string[] = []
  for (const { path, allowed } of settingRows()) {
    const names = path.split('.')
    const [value, comment] = [valueAt(settings, names), comments[path]]
    const isDefault = inline(value ?? null) === inline(valueAt(defaults, names) ?? null)
    if (isDefault && !isShown(path)) continue
    if (allowed === undefined || !(comment || (value !== undefined && isWanted(path, isDefault)))) continue
    for (const [depth, name] of names.slice(0, -1).entries())
      if (open.slice(0, depth + 1).join() !== names.slice(0, depth + 1).join())
        lines.push(`${'  '.repeat(depth)}${name}:`)
    open = names
    const entry = value === undefined ? `# ${names.at(-1)}:` : `${names.at(-1)}: ${inline(value)}`
    const line = '  '.repeat(names.length - 1) + entry
    const shown = comment ?? optionalComments[path]
    lines.push(shown ? `${line.padEnd(27)} # ${shown}` : line)
  }
  return `${lines.join('\n')}\n`
}
