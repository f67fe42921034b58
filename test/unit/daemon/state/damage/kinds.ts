/** For each kind of stored file: how medoid writes and reads it, or why its damage needs no test here. */

import assert from 'node:assert/strict'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import * as z from 'zod'
import { fixedOptimiserState } from '../../../../../src/agreement/step-report.ts'
import { readRecordedRun } from '../../../../../src/daemon/history/last-run.ts'
import { recallFlags } from '../../../../../src/daemon/launch/remembered-flags.ts'
import { repeatPublished } from '../../../../../src/daemon/recovery/repeat-published.ts'
import { readStoredRecord } from '../../../../../src/daemon/run/stored-record.ts'
import { openPositions, writePositions } from '../../../../../src/daemon/saved-rounds/positions-file.ts'
import { openBestRound } from '../../../../../src/daemon/state/best-round.ts'
import { readCheckpoint, writeCheckpoint } from '../../../../../src/daemon/state/checkpoint.ts'
import { writeWithChecksumFile } from '../../../../../src/daemon/state/damage/checksum-file.ts'
import { setAsideDamagedFiles } from '../../../../../src/daemon/state/damage/damaged-files.ts'
import { readVerifiedRoster } from '../../../../../src/daemon/state/damage/signed-files.ts'
import { checkStateFormat, recordStateFormat } from '../../../../../src/daemon/state/format.ts'
import { readRuleState, writeRuleState } from '../../../../../src/daemon/state/rule-state-file.ts'
import { readRunState } from '../../../../../src/daemon/state/run-state.ts'
import {
  readMembership,
  readReservation,
  writeMembership,
  writeReservation,
} from '../../../../../src/daemon/state/state-directory.ts'
import type { StateFileName, stateFiles } from '../../../../../src/daemon/state/state-files.ts'
import { jsonFile } from '../../../../../src/daemon/state/stored-file.ts'
import { writeOptions } from '../../../../../src/daemon/state/stored-options.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { readCalibration, writeCalibration } from '../../../../../src/model/calibration.ts'
import { modelShape, readModel, writeModel } from '../../../../../src/model/files/model-file.ts'
import { writeTrainedModel } from '../../../../../src/model/files/trained-model.ts'
import { readGraphFile } from '../../../../../src/model/graph/read-file.ts'
import { readIdentity } from '../../../../../src/peer/identity.ts'
import { readBookmark, writeBookmark } from '../../../../../src/privacy/bookmarks.ts'
import { RunRecord } from '../../../../../src/results/status/run-record.ts'
import {
  readAcceptedStudy,
  readStudyJson,
  type runPaths,
  type studyPaths,
  writeStudyJson,
} from '../../../../../src/study/study-directory.ts'
import type { Log } from '../../../../../src/util/log.ts'
import { bytesOf } from '../../../../../src/util/typed-array.ts'
import { folderOf } from '../../../../releases/releases.ts'

interface Place {
  readonly data: string
  readonly path: string
  readonly log: Log
}

export interface Kind {
  /** The file's path in the directory, if that is not the name of its kind. */
  readonly file?: string
  readonly write: (place: Place) => unknown
  readonly read: (place: Place) => Promise<unknown>
  /** Whether an empty file is a valid new one. */
  readonly beginsEmpty?: true
  /** Whether the file has no checksum, so that damage which leaves valid JSON may pass. */
  readonly isPlain?: true
}

/** Another test damages the file, or medoid computes nothing from its content. */
export type Exemption = { readonly testedIn: string } | { readonly harmless: string }

const stored = (...path: string[]) => folderOf('1942febc', 'stored', ...path)
const copyKey = async (data: string) =>
  writeFile(join(data, 'identity.key'), await readFile(stored('finished/identity.key')), { mode: 0o600 })
const values = Float32Array.of(1, 2, 3)
const numbers = z.object({ values: z.array(z.number()) })

/** A file that a daemon reads after the checks of its start. */
const atStart = (kind: Kind): Kind => ({
  ...kind,
  async write(place) {
    await writeFile(join(place.data, 'format.json'), '{"format":4,"medoid":""}')
    await kind.write(place)
  },
  read: (place) => setAsideDamagedFiles(place.data, place.log).then(() => kind.read(place)),
})

function jsonOf<T>(value: T, schema: z.ZodType<T>, indent = 0): Kind {
  const open = (path: string) => jsonFile(dirname(path), basename(path) as StateFileName, schema, { indent })
  return atStart({ write: ({ path }) => open(path).write(value), read: ({ path }) => open(path).read() })
}

const json = jsonOf({ values: [1234, 5678] }, numbers)
const plain = (value: unknown, indent = 0): Kind => ({ ...jsonOf(value, z.unknown(), indent), isPlain: true })
const byPeer = plain({ '12D3KooWabc': '10.0.0.1' })

const commonBytes = atStart({
  write: ({ path }) => writeWithChecksumFile(path, '[1234]'),
  read: ({ path }) => readFile(path),
})

const model: Kind = {
  write: ({ path }) => writeModel(path, modelShape(3), values, { step: '6' }),
  read: ({ path }) => readModel(path, modelShape(3)),
}

const onnx: Kind = {
  file: 'model.onnx',
  write: async ({ data }) => writeTrainedModel(data, await readGraphFile(stored('finished/model.onnx'))),
  read: ({ path }) => readGraphFile(path),
}

/** Returns the payload that a member sends if it wants to send `wanted`. */
async function publish(path: string, wanted: string): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>()
  const send: Mesh['publish'] = async (_, payload) => resolve(`${payload}`)
  const mesh = await repeatPublished({ publish: send } as Mesh, path)
  await mesh.publish({ step: 0, phase: 'model', kind: 'model', round: 0 }, Buffer.from(wanted))
  return promise
}

const sentMessages: Kind = {
  file: 'data-facts.json.1.sent',
  write: ({ path }) => publish(path, 'the first message'),
  read: ({ path }) => publish(path, 'another one'),
}

const openBest = ({ data, log }: Place) => openBestRound(data, { name: 'loss', sign: -1 }, log)
const bestRound = (name: string): Kind => ({
  file: `best-loss/${name}`,
  async write(place) {
    const save = (folder: string) => writeModel(join(folder, 'model.safetensors'), modelShape(3), values, {})
    await (await openBest(place)).consider(6, { loss: 0.25, accuracy: 0.5, samples: 10 }, save)
  },
  read: async (place) => [
    (await openBest(place)).report(),
    await readModel(join(place.data, 'best-loss/model.safetensors'), modelShape(3)),
  ],
})

const empty = { harmless: 'it is empty' }
const forTheUser = { harmless: 'medoid keeps it for the user, and never reads it' }
const ignoreFile = { harmless: 'each start appends the lines that it lacks' }
const temporary = { harmless: 'it is written again before it is read' }
const ofOtherKinds = { harmless: 'it holds files of the other kinds' }
const localTensors = { testedIn: 'unit/client/contract.test.ts' }
const signedModel = { harmless: 'medoid verify compares it with the signed digest' }

export const stateKinds: Record<keyof typeof stateFiles, Kind | Kind[] | Exemption> = {
  'format.json': {
    write: ({ data }) => recordStateFormat(data),
    // A damage that gives an earlier format only repeats the migration.
    read: async ({ data }) => (await checkStateFormat(data)) !== undefined,
  },
  'identity.key': {
    write: ({ data }) => copyKey(data),
    read: async ({ path }) => (await readIdentity(path))?.key.raw,
  },
  'medoid-key.txt': { harmless: 'a damaged path names no key, which PEER_KEY_MISSING says' },
  '.gitignore': ignoreFile,
  '.npmignore': ignoreFile,
  'model.safetensors': [model, atStart(model)],
  'own.safetensors': model,
  'model.onnx': onnx,
  'own.onnx': onnx,
  'checkpoint.safetensors': atStart({
    write({ data }) {
      const optimiserState = fixedOptimiserState([bytesOf(values)])
      return writeCheckpoint(data, { step: 6, parameters: values, optimiserState }, { run: 'a', steps: 9 })
    },
    async read({ data }) {
      const saved = await readCheckpoint(data, 'a', new Float32Array(3))
      return [saved, saved?.optimiserState?.vectors]
    },
  }),
  'medoid-rule.safetensors': atStart({
    write: ({ data }) => writeRuleState(data, new Map([['a', values]]), { run: 'a', rule: 'history' }),
    read: ({ data }) => readRuleState(data, { runs: ['a'], rule: 'history' }),
  }),
  'swarm.json': {
    write: async ({ data }) =>
      writeMembership(data, JSON.parse(await readFile(stored('finished/swarm.json'), 'utf8'))),
    async read({ data }) {
      const membership = (await readMembership(data)) ?? assert.fail()
      await readVerifiedRoster(data, membership)
      // A wrong address only costs a dial.
      return { ...membership, addresses: {} }
    },
  },
  'floor.json': atStart({
    write: ({ data }) => writeReservation(data, { run: 'a', floor: 17, changes: 1 }),
    read: ({ data }) => readReservation(data, 'a'),
  }),
  'options.json': {
    isPlain: true,
    write: ({ data }) =>
      writeOptions(data, undefined, { listen: [], announce: [], minCount: 11, outsideProof: false }),
    read: async ({ data }) =>
      recallFlags({ listen: [], announce: [], outsideProof: false }, await readRunState(data), {
        kind: 'resume',
      }),
  },
  'calibration.json': {
    write: ({ data }) => writeCalibration(data, { classes: ['a', 'b'], offsets: [-0.25, -1.5] }),
    read: ({ data }) => readCalibration(data, ['a', 'b']),
  },
  'privacy.json': {
    write: ({ path }) => writeBookmark(path, { ledger: 'a', id: 'b', length: 17, epsilon: 2 }),
    read: ({ path }) => readBookmark(path),
  },
  'privacy.ledger': { testedIn: 'unit/privacy/promise.test.ts' },
  'record.json': atStart({
    async write({ data }) {
      for (const name of ['swarm.json', 'record.json'])
        await copyFile(stored('finished', name), join(data, name))
    },
    read: async ({ data }) => (await readStoredRecord(data))?.statements,
  }),
  'runs.sqlite*': {
    file: 'runs.sqlite',
    async write({ data, path }) {
      await copyFile(stored('finished/runs.sqlite'), join(data, 'earlier.sqlite'))
      using earlier = new RunRecord(join(data, 'earlier.sqlite'))
      using record = new RunRecord(path)
      record.add(record.begin({ swarm: 'a', name: '', settings: '' }), earlier.read(1) ?? assert.fail())
    },
    // The curves have no checksum.
    read: async ({ data }) => (await readRecordedRun(data))?.state,
    beginsEmpty: true,
  },
  'best-*': [bestRound('best.json'), bestRound('model.safetensors')],
  'data-facts.json.*.sent': sentMessages,
  'medoid-statistics.json.*.sent': sentMessages,
  'medoid-*.crc32': atStart({
    file: 'medoid-data-facts.json.crc32',
    write: ({ data }) => writeWithChecksumFile(join(data, 'data-facts.json'), '[1234]'),
    read: ({ data }) => readFile(join(data, 'data-facts.json')),
  }),
  'first-model.onnx': commonBytes,
  'first-model.bin': commonBytes,
  'medoid-first-model.bin': commonBytes,
  'medoid-statistics.json': commonBytes,
  'data-facts.json': commonBytes,
  'addresses.json': byPeer,
  'changes.json': plain({ run: 'a', changes: [] }, 2),
  'end.json': plain({ run: 'a', isWanted: true }),
  'findings.json': json,
  'journal.json': json,
  'member-ips.json': byPeer,
  'names.json': plain([{ peer: 'a', name: 'Bern' }], 2),
  'patience.json': plain({ run: 'a', voteMs: 1000 }),
  'medoid-addresses.json': byPeer,
  'medoid-attendance.json': json,
  'medoid-findings.json': json,
  'medoid-local-from.json': json,
  'medoid-pace.json': json,
  'medoid-scores.json': json,
  'medoid-past-runs.json': json,
  'medoid-round.json': json,
  'medoid-round-positions.safetensors': atStart({
    write({ data }) {
      const flags = { isBelieved: false, isIdle: false }
      const facts = { peer: 'a', digest: 'b', step: 6, size: 100, trainedNorm: 2, ...flags }
      return writePositions(data, 6, [{ ...facts, bytes: bytesOf(values) }])
    },
    read: async ({ data }) =>
      (await openPositions(data))?.readPositions(() => new Uint8Array(values.byteLength)),
  }),
  'medoid-round-*.bin': { testedIn: 'recovery/saved-rounds.test.ts' },
  'medoid-round-local.safetensors': localTensors,
  'medoid-round-rule.safetensors': { harmless: "it is read only as the rule's file, whose checksum it has" },
  'medoid-withheld-*': { testedIn: 'unit/privacy/withheld-round.test.ts' },
  'medoid-samples.json': plain(1234),
  'medoid-schedules.json': json,
  'medoid-provisional.json': json,
  'medoid-source.json': json,
  'medoid-defaults.json': json,
  'medoid-started.json': plain(1234),
  'medoid-statistics-tensors.json': json,
  'local.safetensors': localTensors,
  'medoid-local.safetensors': localTensors,
  'agreed.safetensors': signedModel,
  'agreed.onnx': signedModel,
  'round-*': ofOtherKinds,
  '.replaced-*': ofOtherKinds,
  'medoid-unfinished.safetensors': forTheUser,
  'local-*.safetensors': forTheUser,
  'earlier-*': forTheUser,
  'medoid-kept-*': forTheUser,
  'medoid-damaged-*': forTheUser,
  'medoid-replaced-*': forTheUser,
  'overwritten-*': forTheUser,
  'medoid-first-start-*': forTheUser,
  'medoid-second-run-*': forTheUser,
  'medoid.log*': forTheUser,
  'privacy.ledger.lock': empty,
  'isolated-records': empty,
  'medoid-local-stale': empty,
  'script-left': empty,
  '.in-use': empty,
  'control.sock': empty,
  'trial-model.onnx': temporary,
  lock: temporary,
  '*.tmp': temporary,
  '.unfinished-*': temporary,
  'flower-state.pb': { testedIn: 'pytorch/test_checksum.py' },
  'flower-partition': { harmless: 'any other text than the computed one stops the app' },
  'medoid-first-statistics.json': { harmless: 'it is used only if it has the signed digest' },
  'medoid-backup-*': { harmless: "it holds a script's own files, for the time of one run" },
  'page.json': { harmless: 'any port and token will do' },
}

const studyJson: Kind = {
  file: 'run.json',
  write: ({ path }) => writeStudyJson(path, { values: [1234, 5678] }),
  read: ({ path }) => readStudyJson(path, numbers),
}

const signedVotes = { harmless: 'a vote counts only with a valid signature' }

type StudyPart = keyof ReturnType<typeof studyPaths> | keyof ReturnType<typeof runPaths>

export const studyKinds: Record<StudyPart, Kind | Exemption> = {
  accepted: {
    file: 'accepted-study.yaml',
    write: async ({ path }) => writeWithChecksumFile(path, await readFile(stored('study/study.yaml'))),
    read: async ({ data }) => (await readAcceptedStudy(data)).id,
  },
  site: studyJson,
  status: studyJson,
  siteChanges: signedVotes,
  openVotes: signedVotes,
  vote: signedVotes,
  record: studyJson,
  code: { testedIn: 'unit/study/supervisors.test.ts' },
  report: { harmless: 'only remarks on the script come from it' },
  swarm: { harmless: 'each site compares the signed settings with the accepted study' },
  work: forTheUser,
  paused: empty,
  cancel: empty,
  lock: empty,
  queueLock: empty,
  runs: ofOtherKinds,
  folder: ofOtherKinds,
  state: ofOtherKinds,
}
