/** The files that the `medoid up` of a finished run leaves, with real signatures. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pastRunsFile } from '../../../src/daemon/run/past-runs.ts'
import { modelPath, readMembership } from '../../../src/daemon/state/state-directory.ts'
import { encodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { createSigner } from '../../../src/peer/identity.ts'
import { sealEnvelope } from '../../../src/results/record/envelope.ts'
import { runIdOf, type Statement, statementTypes } from '../../../src/results/record/statement.ts'
import { digestOfTensors } from '../../../src/results/record/weights.ts'
import { runPaths } from '../../../src/study/study-directory.ts'
import { allKeys, everybody, type MockSites, type Name } from './mock-sites.ts'

/** Large enough for three pieces. */
const length = 150_000
export const step = 5

export const tensorsOf = (value: number) => [
  { name: 'w', shape: [length], values: Float32Array.from({ length }, (_, i) => value + i) },
]

/** Each site has another accuracy. */
export const accuracyOf = (name: Name) => (everybody.indexOf(name) + 1) / 10

export const stateOf = (sites: MockSites, name: Name, number = 1) => runPaths(sites.data(name), number).state

export function writeMockModel(state: string, value: number, notes: Record<string, string> = {}) {
  const metadata = { step: `${step}`, statistics: 'common', ...notes }
  return writeFile(modelPath(state), encodeSafetensors({ tensors: tensorsOf(value), metadata }))
}

interface MockRun {
  /** The first value of each site's model. @default 1 */
  readonly models?: Partial<Record<Name, number>>
  /** The sites that have published their accuracy during the run. @default all */
  readonly publishers?: readonly Name[]
  /** The text of the common statistics in the model file. */
  readonly statistics?: string
  readonly predicate?: Partial<Statement['predicate']>
  /** A removed site that leaves first, while the founder's process still answers. It does not wait for a silent founder. */
  readonly leaver?: Name
}

/** Lets the admitted processes of `names` finish the run. */
export async function finishWithResults(
  sites: MockSites,
  number: number,
  names: readonly Name[],
  { models = {}, publishers = names, statistics = 'common', predicate, leaver }: MockRun = {},
): Promise<void> {
  const first = stateOf(sites, names[0] ?? assert.fail(), number)
  const { document: swarm, signed: roster } = (await readMembership(first)) ?? assert.fail()
  const id = runIdOf({ swarm, roster })
  const members = everybody.map((name) => {
    const trained = names.includes(name) ? step : 0
    const rounds: [number, number][] = trained > 0 ? [[1, step]] : []
    return { peer: allKeys[name].peer, rounds, trained, ignored: 0, faults: {} }
  })
  const absent = everybody.flatMap((name) => (names.includes(name) ? [] : allKeys[name].peer))
  const attendance = {
    absentAtStart: absent,
    absentThroughout: absent,
    toleratedAttackers: 1 - absent.length,
  }
  const envelopes = []
  for (const name of names) {
    const digest = { weightsSha256: await digestOfTensors(tensorsOf(models[name] ?? 1)) }
    const pastRuns = await pastRunsFile(stateOf(sites, name, number)).read()
    const statement: Statement = {
      ...statementTypes,
      subject: [{ name: 'model.safetensors', digest }],
      predicate: {
        ...{ medoid: '0.6.0', signedAt: new Date().toISOString(), swarm, roster, step, members },
        ...{ changes: [], scripts: [], watched: [[1, step]], attendance, pastRuns, ...predicate },
      },
    }
    envelopes.push(sealEnvelope(statement, allKeys[name].peer, createSigner(allKeys[name].key)))
  }
  const measure = (name: Name) => ({ step, accuracy: accuracyOf(name), loss: null, samples: 100 })
  const published = Object.fromEntries(publishers.map((name) => [allKeys[name].peer, measure(name)]))
  for (const name of names) {
    const state = stateOf(sites, name, number)
    await writeFile(join(state, 'record.json'), JSON.stringify({ ...id, envelopes }))
    const journal = { roster: id.roster, scripts: [], members: [], published }
    await writeFile(join(state, 'journal.json'), JSON.stringify(journal))
    await writeMockModel(state, models[name] ?? 1, { accuracy: `${accuracyOf(name)}`, statistics })
  }
  if (leaver !== undefined) {
    await sites.exit([leaver])
    await sites.until(() => sites.removals.get(leaver))
  }
  await sites.exit(names.filter((name) => name !== leaver))
  await sites.reach(number, 'finished', [...names])
}
