/**
 * The first model of a swarm, as an ONNX file.
 *
 * The founder creates the file before it signs the settings, which contain the file's digest. So all members train the
 * same graph from the same weights. Joiners receive the file from other members, and never open a local path chosen by
 * the founder.
 */
import { readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { type Minimum, summaryToSend, valueCountsOf } from '../../data/common/minimum-count.ts'
import { differencesFromFacts, differencesOfScales } from '../../data/compare-facts.ts'
import { type DataSettings, predictsClass } from '../../data/data-settings.ts'
import { declaredFacts } from '../../data/declared-facts.ts'
import { emptyTableDataset, tableLayout } from '../../data/kinds/table-dataset.ts'
import type { LocalData } from '../../data/local-data.ts'
import type { Dataset } from '../../data/samples.ts'
import { combineSummaries, type DataSummary, encodeSampleFormat } from '../../data/shared-facts.ts'
import type { Mesh, PeerId } from '../../messaging/mesh.ts'
import type { ModelTask } from '../../model/built-in/define-model.ts'
import { withRamps } from '../../model/built-in/table-text.ts'
import { graphError } from '../../model/graph/errors.ts'
import type { Graph } from '../../model/graph/graph.ts'
import { restoreModule } from '../../model/graph/restore-module.ts'
import type { ExternalLearner } from '../../model/learner.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import { startLearner } from '../../model/thread/worker-learner.ts'
import { outputsFor } from '../../model/training/choose-loss.ts'
import { firstGraphParts } from '../../model/training/first-graph.ts'
import { isModelFile, openModel } from '../../model/training/open-model.ts'
import { pictureSizeOf, warningsOfFile } from '../../model/use/export-warnings.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import type { Host } from '../../peer/host/host.ts'
import { patchFile } from '../../peer/services/file-blocks.ts'
import { fetchInParts, minPartBytes } from '../../peer/services/file-parts.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import { chooseTables } from '../../settings/swarm-file/choose-tables.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import { checkPrivateSwarm, withoutNoise } from '../../settings/swarm-file/private-swarm.ts'
import { type ResolvedSwarm, resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { decodeSwarmDescription, withStoredReading } from '../../settings/swarm-file/swarm-file.ts'
import { maxModelBytes, type SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { inSlices } from '../../util/block-pass.ts'
import { sha256, sha256OfPieces, toHex } from '../../util/digest.ts'
import { valueAt } from '../../util/settings-table.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { bytesOf } from '../../util/typed-array.ts'
import type { StartAttendance } from '../attendance/agree-if-on-time.ts'
import { daemonError } from '../errors.ts'
import { fileTimeoutMs, startTimeoutMs } from '../recovery/handover.ts'
import { removeWithChecksumFile, writeWithChecksumFile } from '../state/damage/checksum-file.ts'
import { withReadingOfRun } from '../state/isolated-records.ts'
import { dataFactsPath, firstModelPath, readMembership } from '../state/state-directory.ts'
import {
  agreeOnStatistics,
  categoryCounts,
  completeDataSettings,
  fitCategoryLists,
  publicFacts,
} from './data-facts.ts'
import { formatOfWeights } from './facts-of-weights.ts'
import { withoutRareClasses } from './founder-classes.ts'
import { openFounderData, requireRoomForColumns } from './founder-data.ts'
import { openMemberData } from './member-data.ts'
import { completeDataSource, type FileModel, requiredBackend, trainingOptions } from './open-learner.ts'
import { digestOfScriptModel, keepScriptModel, modelFileOf, sendsScriptModel } from './script-model.ts'

export interface FirstModelOptions {
  /** The state directory. */
  readonly data: string
  /** The path of this member's own data. */
  readonly dataset: string | undefined
  /** Absent in a trial, from which nothing leaves this machine. */
  readonly minimum?: Minimum | undefined
  readonly signal: AbortSignal
}

export interface MakeFirstModelOptions extends FirstModelOptions {
  /** @default auto */
  readonly backend?: BackendChoice
  /** Called with each likely mistake in the export of the model, such as a lost batch normalisation. */
  readonly onWarning?: (sentence: string) => void
}

/**
 * Creates the founder's initial model as an ONNX file in the state directory, and tests it by computing one gradient.
 * Returns the swarm with further settings filled in, such as the file's digest and the classes of the data. Creates no file
 * unless `modelKind` is `file`. A swarm that has begun in this state directory keeps its `data.reading`.
 *
 * @throws MODEL_* if the model cannot be trained on the founder's data
 * @throws DATA_*, DAEMON_NO_DATASET, PRIVACY_*
 */
export async function makeFirstModel(
  founded: ResolvedSwarm,
  { data: directory, dataset, backend = 'auto', minimum, onWarning, signal }: MakeFirstModelOptions,
): Promise<ResolvedSwarm> {
  const stored = (await readMembership(directory))?.document.description
  const swarm = withStoredReading(stored, founded)
  const { settings, modelKind } = swarm
  checkPrivateSwarm(swarm)
  // A program's own learner has no names of tensors, so this refuses any.
  if (modelKind === 'own' && stored === undefined) chooseTables(swarm, {})
  if (modelKind !== 'file') return swarm
  const reader = await withReadingOfRun(swarm, directory)
  const { own, ...given } = await openFounderData(reader, dataset, stored, onWarning)
  const trialPath = join(directory, 'trial-model.onnx')
  try {
    const declared = publicFacts(settings, given.samples)
    const summary = declared ?? withoutRareClasses(own, given, minimum, stored)
    const completed = completeDataSettings(given.samples, summary)
    const ownFacts = declared ?? combineSummaries([summary], 0)
    const signedFile = stored && valueAt(decodeSwarmDescription(stored), ['modelFile'])
    const isFree =
      declared === undefined && (stored === undefined || valueAt(signedFile, ['facts']) !== undefined)
    const inherited = await formatOfWeights(settings, {
      samples: completed,
      facts: ownFacts,
      isFree,
      isNew: stored === undefined,
      onWarning,
    })
    const samples = inherited?.settings ?? completed
    // If the founder's data turn out to be no table, the default ramps for one do not suit them.
    const isOtherKind = settings.data.kind === 'table' && samples.kind !== 'table'
    const model = isOtherKind ? withRamps(`${settings.model}`, 0) : `${settings.model}`
    const hasRoom = !isModelFile(model) && declared === undefined && inherited === undefined
    const categories = categoryCounts(samples, inherited?.facts ?? summary, hasRoom)
    const factsFile = inherited && encodeSampleFormat(inherited)
    const isUnlisted = predictsClass(samples) && given.samples.classes.length === 0 && inherited === undefined
    const hasFoundersClasses =
      stored === undefined
        ? isUnlisted && settings.n > 1
        : valueAt(signedFile, ['hasFoundersClasses']) === true
    const modelFile = {
      ...settings.modelFile,
      categories,
      ...(hasFoundersClasses && { hasFoundersClasses }),
      ...(factsFile && { facts: toHex(sha256(factsFile)) }),
    }
    requireRoomForColumns(
      { ...settings, data: samples, modelFile },
      declared || inherited ? undefined : summary,
    )
    const facts = declared ?? fitCategoryLists(inherited?.facts ?? ownFacts, samples, categories)
    // `own` was opened before the classes were known, and the facts of weights do not list them.
    const terms = new Map([[samples.target, samples.classes], ...facts.terms])
    const withClasses = inherited && predictsClass(samples) ? { ...facts, terms } : facts
    const openSamples = async () =>
      samples.kind === 'table'
        ? emptyTableDataset(tableLayout(given.samples, withClasses))
        : (await own.open(withClasses)).train
    const task = isModelFile(model) ? undefined : taskOf(samples, await openSamples())
    const signed = stored && valueAt(signedFile, ['sha256'])
    const { path, file } = await writeFirstModel(
      { ...settings, model, data: samples },
      { task, signed, onWarning },
      // The model of another swarm must not replace that of the stored run. `findSwarm` refuses that swarm.
      (digest) => (stored === undefined || digest === signed ? firstModelPath(directory) : trialPath),
    )
    // The completed settings make the reader look at a table again. In this thread, all later steps share the result.
    if (samples.kind === 'table')
      await (await openMemberData(reader, samples, given.source, { hasFacts: true })).close()
    const learner = await startLearner(
      {
        ...trainingOptions(swarm),
        model: path,
        backend: requiredBackend(swarm, backend),
        data: { source: given.source, samples, facts, isolated: !reader.keepsJointReading },
        privacy: withoutNoise(settings),
      },
      { signal },
    )
    try {
      await learner.gradient({ step: 1 })
    } finally {
      await learner.close()
    }
    if (
      factsFile !== undefined &&
      (stored === undefined || modelFile.facts === valueAt(signedFile, ['facts']))
    )
      await writeWithChecksumFile(dataFactsPath(directory), factsFile, { mode: 0o600 })
    return resolveUncheckedSwarm({
      ...settings,
      model: basename(model),
      weights: basename(settings.weights),
      ...(settings.task.data === 'own' && { data: samples }),
      modelFile: { ...modelFile, ...file, parameters: learner.dimension },
      lookupTables: chooseTables(swarm, learner.summary, stored && decodeSwarmDescription(stored)),
    })
  } finally {
    await removeWithChecksumFile(trialPath)
    await own.close()
  }
}

interface WriteOptions {
  readonly task: ModelTask | undefined
  /** See `firstGraphParts`. */
  readonly signed: unknown
  readonly onWarning: MakeFirstModelOptions['onWarning']
}

/**
 * Writes the model with its initial weights to the path for its digest. Keeping this in a separate function lets the
 * weights be garbage-collected before the founder computes the first gradient.
 */
async function writeFirstModel(
  { model, weights, seed, data, training }: SwarmSettings,
  { task, signed, onWarning }: WriteOptions,
  pathFor: (digest: string) => string,
) {
  const graph = await openModel(`${model}`, { seed, asExported: true, ...(task && { task }) })
  if (data.kind === 'images') requirePictureSize(graph, data)
  const parts = await firstGraphParts(graph, weights, signed)
  if (graph.record) for (const warning of warningsOfFile(restoreModule(graph), training)) onWarning?.(warning)
  const bytes = parts.reduce((sum, { length }) => sum + length, 0)
  if (bytes > maxModelBytes)
    throw graphError({
      code: 'MODEL_ONNX_TOO_LARGE',
      what: 'a size in bytes',
      value: bytes,
      limit: maxModelBytes,
    })
  const file = { sha256: toHex(sha256(...parts)), bytes }
  const path = pathFor(file.sha256)
  await writeWithChecksumFile(path, parts)
  return { path, file }
}

/**
 * Throws if the configured picture size differs from the model's declared input size. Some models would train anyway,
 * but ONNX Runtime would then refuse to run the trained model.
 */
function requirePictureSize(graph: Graph, data: DataSettings): void {
  const size = pictureSizeOf(graph)
  for (const name of ['channels', 'height', 'width'] as const)
    if (size !== undefined && size[name] !== data[name])
      throw swarmError({
        code: 'SWARM_BAD_VALUE',
        field: `data.${name}`,
        value: `${data[name]}`,
        allowed: `${size[name]}, as in the model's input`,
      })
}

/** Returns the inputs and outputs that a built-in model needs for samples with these settings. */
export function taskOf(
  { kind, tokens, vocabulary }: DataSettings,
  { inputs, target }: Pick<Dataset, 'inputs' | 'target'>,
): ModelTask {
  if (kind !== 'text') return { inputs, outputs: outputsFor(target) }
  const outputs = tokens === 'bytes' ? 256 : vocabulary
  return { inputs: inputs.map((input) => ({ ...input, cardinalities: [outputs] })), outputs }
}

export interface ReceiveFirstModelOptions extends FirstModelOptions {
  readonly fetchFile: FetchFile
  readonly founder: PeerId
  /** Called with a text that describes the current activity. */
  readonly onDoing: (doing: string) => void
  /** Called with the members that this member waits for. */
  readonly onWaiting: (missing: readonly PeerId[]) => void
  /** Called with the differences between this member's data and the agreed facts, such as an unknown category. */
  readonly onDifferences?: (sentences: readonly string[]) => void
  /** Whether to compare them also after a restart, because the data may have changed. Tables always are compared. */
  readonly mustCompare?: boolean
  readonly attendance?: StartAttendance | undefined
}

/**
 * Receives the initial model from other members, unless this member already has it. Then agrees with them on how to
 * encode the data, for example on the categories of a table's columns.
 *
 * @throws DAEMON_MODEL_WITHHELD, DAEMON_NO_DATASET, DAEMON_UNFIT_DATA, DATA_*
 */
export async function receiveFirstModel(
  mesh: Mesh,
  swarm: ResolvedSwarm,
  options: ReceiveFirstModelOptions,
): Promise<FileModel> {
  const { data, dataset, fetchFile, founder, onDoing, onWaiting, minimum, attendance, signal } = options
  const { source, samples } = completeDataSource(swarm, dataset)
  onDoing('receiving the model')
  const path = firstModelPath(data)
  if (!(await isOnDisk(path, swarm.settings.modelFile)))
    await writeWithChecksumFile(
      path,
      await fetchFirstModel(mesh, swarm.settings, { fetchFile, founder, attendance, onWaiting, signal }),
    )
  onDoing(swarm.settings.privacy === undefined ? 'agreeing on the data' : 'checking the data')
  let opened: Promise<LocalData> | undefined
  const summarise = async (isSent: boolean) => {
    const holdout = swarm.plan.evaluators?.has(mesh.self) ? 1 : samples.holdout
    opened = openMemberData(swarm, { ...samples, holdout }, source)
    const own = await opened
    await own.close()
    return isSent && minimum ? summaryToSend(own.summary, valueCountsOf(own.train), minimum) : own.summary
  }
  const facts = await agreeOnStatistics(mesh, {
    ...{ swarm, samples, source, summarise, fetchFile, attendance, onWaiting, signal },
    path: dataFactsPath(data),
  })
  // Declared or inherited facts can be wrong for all members, so each compares them with its data.
  const isGiven = (declaredFacts(samples) ?? swarm.settings.modelFile.facts) !== undefined
  if (!opened && (options.mustCompare || isGiven || samples.kind === 'table')) await summarise(false)
  if (opened) options.onDifferences?.(compareOwnData(await opened, facts, samples, swarm.settings, minimum))
  return { path, source, samples, facts }
}

function compareOwnData(
  own: LocalData,
  facts: DataSummary,
  samples: DataSettings,
  settings: SwarmSettings,
  minimum: Minimum | undefined,
): string[] {
  if (settings.privacy !== undefined) return differencesFromFacts(own, facts, samples, true)
  // The code of a finding about units may be published, so it must not come from a withheld mean.
  const { numbers } = minimum
    ? summaryToSend(own.summary, valueCountsOf(own.train), { ...minimum, warn: () => {} })
    : own.summary
  // Declared scales clip the values.
  const ofScales = declaredFacts(samples) ? [] : differencesOfScales(own.summary, facts, samples)
  return [
    ...differencesFromFacts({ ...own, summary: { ...own.summary, numbers } }, facts, samples),
    ...ofScales,
  ]
}

/**
 * Gives a script the swarm's first model from other members, unless it has that already.
 *
 * @throws DAEMON_MODEL_WITHHELD, MODEL_*
 */
export async function receiveScriptModel(
  mesh: Mesh,
  { settings, hasFirstModel }: ResolvedSwarm,
  {
    script,
    host,
    data,
    onDoing,
    ...options
  }: ReceiveFirstModelOptions & { script: ExternalLearner; host: Host },
): Promise<void> {
  if (hasFirstModel || !sendsScriptModel(settings)) return
  onDoing('receiving the model')
  // The size is that of this member's own model, whatever the founder has signed.
  const signed = { ...settings, modelFile: modelFileOf(script) }
  const verify = async (file: Uint8Array) => (await digestOfScriptModel(script, file)) === settings.firstModel
  const patchOwn = async (own: Float32Array) => {
    const others = mesh.members.flatMap(({ peer }) => (peer === mesh.self ? [] : peer))
    const limit = AbortSignal.any([options.signal, timeoutSignal(fileTimeoutMs(own.byteLength))])
    const file = await patchFile(host, others, bytesOf(own), limit).catch(() => undefined)
    return file && (await verify(file)) && file
  }
  // A small model is not worth the round trips. Which blocks a private member has may depend on its records.
  const patched =
    signed.modelFile.bytes >= 2 ** 20 && !settings.privacy && (await script.readParameters?.(patchOwn))
  const file = patched || (await fetchFirstModel(mesh, signed, { ...options, verify }))
  await keepScriptModel(data, script, file)
}

function isOnDisk(path: string, modelFile: SwarmSettings['modelFile']): Promise<boolean> {
  return readFile(path).then(
    (file) => isRight(file, modelFile),
    () => false,
  )
}

async function isRight(
  file: Uint8Array,
  { bytes, sha256: digest }: SwarmSettings['modelFile'],
): Promise<boolean> {
  if (file.length !== bytes) return false
  const hash = sha256OfPieces()
  await inSlices(bytes, (from, to) => hash.update(file.subarray(from, to)))
  return toHex(hash.digest()) === digest
}

export interface FetchFirstModelOptions {
  readonly fetchFile: FetchFile
  readonly founder: PeerId
  /** Absent members are asked last. */
  readonly attendance?: StartAttendance | undefined
  /** Called with the members that were asked and have not answered, whenever this list changes. */
  readonly onWaiting?: (missing: readonly PeerId[]) => void
  /** Whether a file is the right one. @default whether it has the digest of `modelFile` */
  readonly verify?: (file: Uint8Array) => Promise<boolean>
  readonly signal: AbortSignal
}

/**
 * Downloads the initial model, and returns the first file that matches the signed digest. A large file comes in parts
 * from all members that have it. If that fails or is slow, or the file is small, the members are asked for whole files
 * one by one, starting with the founder. A slow request keeps running meanwhile. Members that send wrong bytes are blamed.
 *
 * @throws DAEMON_MODEL_WITHHELD on timeout. The timeout is `startTimeoutMs` plus one download time per member
 */
export async function fetchFirstModel(
  mesh: Mesh,
  { modelFile, limits }: Pick<SwarmSettings, 'modelFile' | 'limits'>,
  {
    fetchFile,
    founder,
    attendance,
    onWaiting = () => {},
    verify = (file) => isRight(file, modelFile),
    signal: parent,
  }: FetchFirstModelOptions,
): Promise<Uint8Array> {
  const others = mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
  const rankOf = (peer: PeerId) => (attendance?.isAbsent(peer) ? 2 : peer === founder ? 0 : 1)
  others.sort((a, b) => rankOf(a) - rankOf(b))
  const memberMs = fileTimeoutMs(modelFile.bytes)
  const timeoutMs =
    startTimeoutMs({ limits, modelFile }, mesh.members.length) + mesh.members.length * memberMs
  return withChildSignal(parent, async (signal) => {
    const { promise, resolve } = Promise.withResolvers<Uint8Array>()
    const missing = new Set<PeerId>()
    let fromFounder = 0
    const count = (bytes: number) => {
      fromFounder += bytes
    }
    const request = { name: 'first-model', maxBytes: modelFile.bytes, signal } as const
    const ask = async (peer: PeerId) => {
      onWaiting([...missing.add(peer)])
      const file = await fetchFile(peer, { ...request, ...(peer === founder && { onBytes: count }) })
      missing.delete(peer)
      onWaiting([...missing])
      if (await mesh.clock.hold(verify(file))) resolve(file)
      else mesh.blame({ peer, kind: 'AGREEMENT_WRONG_PAYLOAD' })
    }
    const askForParts = async () => {
      onWaiting(others)
      const { file, parts } = await fetchInParts(
        others,
        { ...request, onBytes: count },
        { fetchFile, clock: mesh.clock },
      )
      if (await mesh.clock.hold(verify(file))) {
        onWaiting([])
        return resolve(file)
      }
      // Only the right file shows which part is wrong.
      void promise.then((right) => {
        for (const { peer, start, end } of parts)
          if (Buffer.compare(file.subarray(start, end), right.subarray(start, end)) !== 0)
            mesh.blame({ peer, kind: 'AGREEMENT_WRONG_PAYLOAD' })
      })
    }
    // All joiners share the founder's line. While this one gets its share, further copies would only fill its own line.
    const waitWhileInTime = async (peer: PeerId) => {
      for (let periods = 1; !signal.aborted; periods++) {
        await mesh.clock.sleep(memberMs, { signal })
        if (peer !== founder || fromFounder <= (periods * modelFile.bytes) / others.length) return
      }
    }
    const askAll = async () => {
      if (modelFile.bytes >= 2 * minPartBytes) {
        const file = await Promise.race([promise, askForParts(), waitWhileInTime(founder)])
        if (file !== undefined || signal.aborted) return
        fromFounder = 0
      }
      for (const peer of others) {
        const asked = ask(peer).catch(() => {})
        const file = await Promise.race([promise, asked, waitWhileInTime(peer)])
        if (file !== undefined) return
      }
    }
    askAll().catch(() => {})
    const isLate = mesh.clock.sleep(timeoutMs, { signal }).then(() => undefined)
    const file = await Promise.race([abortable(promise, signal), isLate])
    if (file !== undefined) return file
    throw daemonError({ code: 'DAEMON_MODEL_WITHHELD', founder, seconds: Math.round(timeoutMs / 1000) })
  })
}
