/** `--from`: a new swarm takes over the settings and the model of an earlier run, and a member its key and choices. */

import { copyFile, readFile } from 'node:fs/promises'
import { basename, dirname, extname, join } from 'node:path'
import { daemonError } from '../../daemon/errors.ts'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import { readSignedNames } from '../../daemon/membership/member-names.ts'
import { listSome } from '../../data/findings.ts'
import { readWeights } from '../../model/files/weight-files.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import { loopbackOnly } from '../../peer/network/given-addresses.ts'
import { readBookmark } from '../../privacy/bookmarks.ts'
import { ignoresAutoTables, signedTables } from '../../settings/lookup-tables.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { type SwarmSettings, swarmSchema } from '../../settings/swarm-file/swarm-schema.ts'
import { withChecksum } from '../../util/checksums/json-checksum.ts'
import { commandError } from '../../util/command-errors.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { withVotedLimit } from '../round-limit/voted-limit.ts'
import { requireUndamaged } from '../state/damage/damaged-files.ts'
import { readVerifiedRoster } from '../state/damage/signed-files.ts'
import { isPresent } from '../state/damage/unreadable-file.ts'
import { readKey, storeKey } from '../state/key.ts'
import { inheritLocalTensors } from '../state/local-tensors.ts'
import { lostOptionsWarning, requireOptions } from '../state/require-options.ts'
import { readRunState } from '../state/run-state.ts'
import {
  bookmarkPath,
  firstModelPath,
  makeStateDirectory,
  modelPath,
  readMembership,
  writingDirectory,
} from '../state/state-directory.ts'
import { filesFor } from '../state/state-files.ts'
import { inheritedMinimum, type RememberedOptions, writeOptions } from '../state/stored-options.ts'
import { chooseStateDirectory } from './choose-state-directory.ts'

export interface RunToTakeOver {
  readonly data: string
  readonly settings: SwarmSettings
  /** Whether the members have trained with a script. */
  readonly hasScript?: boolean
  /** Absent if the key is lost. */
  readonly peer: string | undefined
  /** Absent if the run stopped before it saved a model. */
  readonly model: { readonly step: number } | undefined
  /** The names of the run's embedding tables. */
  readonly tables?: readonly string[] | undefined
  /** The options of the member's last start, if they are known. */
  readonly options?: RememberedOptions | undefined
  /** A warning that says why they are unknown. */
  readonly lostOptions?: string | undefined
  /** Says which votes on waiting `settings` keeps, and which have ended with the run. */
  readonly voteNotes?: readonly string[]
}

/** @throws COMMAND_BAD_OPTION, and the error of a damaged directory */
export async function readEarlierRun(data: string): Promise<RunToTakeOver> {
  const state = await readRunState(data)
  if (state.kind === 'preview') return state.preview
  if (state.kind === 'damaged') throw state.error
  if (state.kind === 'new' || !isPresent(modelPath(data))) {
    const allowed = 'the state directory of a run that has saved a model'
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--from', value: data, allowed })
  }
  await requireUndamaged(data, ['model.safetensors', 'first-model.onnx', 'changes.json'])
  const { swarm, sized, history } = await readVerifiedRoster(data, state.run.membership)
  // The next founder's `up` sets what it reads from the model.
  const { continues, studyRun, scriptModel, modelFile, firstModel, ...settings } = sized.settings
  const { members, removed } = history.current
  const { policy, roles } = settings.membership
  const peers = policy === 'listed' ? members.map(({ peer }) => peer) : []
  const reserved = Object.entries(roles).map(([role, all]) => [
    role,
    all.filter((peer) => !removed.has(peer)),
  ])
  const lostOptions = lostOptionsWarning(state)
  const { synchrony, voteNotes } = await withVotedLimit(data, state, settings.synchrony)
  return {
    data,
    voteNotes,
    hasScript: firstModel !== 'any',
    settings: swarmSchema.parse({
      ...settings,
      synchrony,
      lookupTables: inheritedTables(swarm),
      training: { ...settings.training, steps: swarm.settings.training.steps - (continues?.step ?? 0) },
      membership: { ...settings.membership, peers, roles: Object.fromEntries(reserved) },
    }),
    peer: (await readKey(data))?.peer,
    tables: signedTables(settings.lookupTables)?.map(({ name }) => name),
    options: lostOptions === undefined ? requireOptions(state, '--from') : undefined,
    lostOptions,
    model: { step: Number((await readWeights(modelPath(data), new Set())).metadata.step) },
  }
}

/**
 * A founder signs only the tables that it has found. If it never looked for any, as with f = 0, the signed settings do
 * not show its choice, and the default applies.
 */
function inheritedTables(swarm: ResolvedSwarm): 'auto' | 'none' | undefined {
  if (swarm.settings.lookupTables !== undefined) return 'auto'
  return ignoresAutoTables(swarm) ? undefined : 'none'
}

/** Returns a warning if the run's model has diverged. Negative infinity does not count, because attention masks hold it. */
export async function divergenceWarning({ data, model }: RunToTakeOver): Promise<string | undefined> {
  if (model === undefined) return undefined
  const { names } = await readWeights(modelPath(data), new Set())
  const { tensors } = await readWeights(modelPath(data), new Set(names))
  const isBroken = (value: number) => Number.isNaN(value) || value === Number.POSITIVE_INFINITY
  const broken = tensors.filter(({ values }) => values.some(isBroken)).map(({ name }) => name)
  if (broken.length === 0) return undefined
  return `the model of ${data} has diverged, and has NaN or infinity in ${listSome(broken)}. Training cannot go on from it. In the new file, set weights to an earlier model or to none`
}

/** Returns the files that the new swarm file `file` needs beside it: by setting, each with its source. */
function filesBeside({ data, settings, model }: RunToTakeOver, file: string) {
  const stem = basename(file, extname(file))
  const weights = { setting: 'weights', name: `${stem}.safetensors`, source: modelPath(data) }
  const graph = { setting: 'model', name: `${stem}.onnx`, source: firstModelPath(data) }
  return [...(model === undefined ? [] : [weights]), ...(isModelFile(`${settings.model}`) ? [graph] : [])]
}

/**
 * Returns the settings of the new swarm, whose swarm file is `file`.
 *
 * As under `--rounds`, a script builds its frozen tensors and the integer buffers that it does not exchange again. The
 * running statistics of an ONNX model are estimated again, except that a frozen layer keeps the founder's.
 */
export function continuedSettings(run: RunToTakeOver, file: string): SwarmSettings {
  return {
    ...run.settings,
    ...Object.fromEntries(filesBeside(run, file).map(({ setting, name }) => [setting, name])),
  }
}

/**
 * Copies the member to the state directory `data`, and the model beside the swarm file. Replaces no file.
 *
 * @throws COMMAND_BAD_OPTION, SWARM_FILE_EXISTS
 */
export async function copyKeyAndModel(run: RunToTakeOver, data: string, file: string): Promise<void> {
  if ((await readMembership(data)) !== undefined) throw notNew(data, run.data)
  const copies = filesBeside(run, file).map(({ name, source }) => ({
    source,
    path: join(dirname(file), name),
  }))
  const path = copies.find(({ path }) => isPresent(path))?.path
  if (path !== undefined) throw daemonError({ code: 'SWARM_FILE_EXISTS', path })
  await copyMember(run, data)
  for (const { source, path } of copies) await copyFile(source, path)
}

/**
 * Returns the options of `up` with which the new founder goes on as before. The directory also
 * remembers the interfaces, so that a command without `--listen` opens no further ones.
 */
export function takeOverOptions({ options }: RunToTakeOver, settings: SwarmSettings, data: string): string[] {
  if (options === undefined) return []
  const { network, other } = options
  // A founder must listen, but nobody dials one that has no other members.
  const listen = network.dialOnly && settings.n === 1 ? loopbackOnly : network.listen
  writeOptions(data, undefined, { ...inheritedMinimum(options), listen, announce: [], outsideProof: false })
  return [
    ...listen.flatMap((address) => ['--listen', address]),
    ...(other.dataset === undefined ? [] : ['--dataset', other.dataset]),
    ...(other.best === undefined ? [] : ['--best', other.best]),
    ...(other.metric === undefined ? [] : ['--metric', other.metric]),
  ]
}

/**
 * For `up --join --from`: copies the member to `data`, or else to a free state directory, and returns that.
 *
 * @throws COMMAND_BAD_OPTION
 */
export async function takeOverMember(from: string, origin: SwarmOrigin, given?: string): Promise<string> {
  const refuse = (allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option: '--from', value: from, allowed })
  // Only the id tells the new swarm from earlier ones of the same founder.
  if (origin.kind !== 'join' || origin.swarmId === undefined || origin.mayContinue)
    throw refuse('given with --join and --swarm-id, and without --rounds. A founder runs medoid init --from')
  const { peer } = (await readKey(from)) ?? {}
  if (peer === undefined) throw refuse('a state directory with a key')
  const data = given ?? (await chooseStateDirectory(origin, { peer }))
  await makeStateDirectory(data)
  await copyMember({ data: from, peer }, data)
  return data
}

/**
 * Copies the key, and the name and privacy choices unless `data` has its own.
 *
 * With `privacy.json`, the member keeps its ledger and epsilon. To train on other records with a new ledger, the
 * operator deletes that copy and leaves out `--from`.
 */
async function copyMember({ data: from, peer }: Pick<RunToTakeOver, 'data' | 'peer'>, data: string) {
  const present = await readKey(data)
  if (present !== undefined && present.peer !== peer) throw notNew(data, from)
  const { path, ...bookmark } = (await readBookmark(bookmarkPath(from))) ?? {}
  const names = (await readSignedNames(from)).filter((one) => one.peer === peer)
  // Of these files, a member takes only its own part.
  const parts = new Map<string, object | false>([
    ['privacy.json', path !== undefined && { ...bookmark, isTakenOver: true }],
    ['names.json', names.length > 0 && names],
  ])
  await writingDirectory(data, () => inheritLocalTensors(from, data))
  for (const name of filesFor('from', from)) {
    const [part, target] = [parts.get(name), join(data, name)]
    if (part === false || isPresent(target)) continue
    const content = part === undefined ? await readFile(join(from, name)) : withChecksum(JSON.stringify(part))
    await writingDirectory(data, () => writeFileAtomic(target, content, { mode: 0o600, create: true }))
  }
  // The key comes last, so that no interrupted copy can start without the member's privacy choices.
  const identity = present === undefined ? await readKey(from) : undefined
  if (identity !== undefined) await storeKey(data, identity)
}

function notNew(value: string, from: string): Error {
  const allowed = `a new directory, for the key of ${from}`
  return commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', value, allowed })
}
