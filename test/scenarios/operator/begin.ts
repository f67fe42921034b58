/** Begins a sequence: with `init` and `key`, or with the directories of an earlier release. */

import { once } from 'node:events'
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { basename, join } from 'node:path'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { readIdentity } from '../../../src/peer/identity.ts'
import { placesOf } from '../../../src/privacy/bookmarks.ts'
import { setFlags } from '../../harness/medoid-process.ts'
import {
  folderOf,
  recordedIn,
  restoreDirectory,
  versionOf,
  withoutChecksum,
} from '../../releases/releases.ts'
import { filesUnder, readText } from './files.ts'
import type { Life } from './life.ts'
import type { Site, Spelling } from './site.ts'

const facts = `data: {kind: table, target: outcome, group: patient, classes: [ill, well],
  scales: {age: [50, 20], dose: [1, 0.5]}, levels: {ward: [a, b, c]}}\n`
const initWords = {
  script: ['--script'],
  table: setFlags([
    'task.data=own',
    'data.kind=table',
    'data.target=outcome',
    'data.group=patient',
    'model=table:hidden=8',
  ]),
  private: ['--private', '--records', '300', '--facts', 'facts.yaml'],
}

/** Members are started together, so even on a busy machine no run begins without one by accident. */
const waitForAbsentMs = 20_000

/** The length of a run. Built-in models have no gate, and need enough rounds for a signal to arrive. */
export const roundsOf = ({ setup }: Life) => ({ script: 12, table: 20, private: 8 })[setup.kind]

export async function begin(life: Life): Promise<void> {
  const { kind, members, f = 0, release, isListed, saveEverySteps } = life.setup
  if (release !== undefined) return restore(life, release)
  const founder = life.addSite()
  const joiners: Site[] = []
  while (joiners.length < members - 1) joiners.push(await newcomer(life, 'plain'))
  life.members = [founder, ...joiners]
  life.run = { after: 0, rounds: roundsOf(life), firstStart: 0 }
  const settings = [`n=${members}`, `f=${f}`, `training.steps=${life.run.rounds}`]
  if (f > 0) settings.push(`membership.waitForAbsentMs=${waitForAbsentMs}`)
  if (saveEverySteps !== undefined) settings.push(`saveEverySteps=${saveEverySteps}`)
  // With f = 0, a founder signs only the look-up tables that its file names. An exact tensor cannot be one.
  if (kind !== 'private' && !isListed && !life.has('exact-tensor'))
    settings.push(`lookupTables=[${kind === 'script' ? 'w' : 'head.weight'}]`)
  if (isListed)
    settings.push('membership.policy=listed', `membership.peers=[${joiners.map(({ peer }) => peer)}]`)
  const last = joiners.at(-1)
  const isFit = !life.has('never-evaluates') && !life.has('local')
  const canEvaluate = kind !== 'private' && isFit && life.search.offers('up', '--evaluate-only')
  if (last && canEvaluate && life.setup.hasEvaluator) {
    last.isEvaluator = true
    settings.push(`membership.evaluators=[${last.peer}]`)
  }
  writeFileSync(founder.file('facts.yaml'), facts)
  const data = life.setup.folder === 'default' ? [] : ['--data', founder.folder]
  await life.must(founder, ['init', 'swarm.yaml', ...data, ...initWords[kind], ...setFlags(settings)])
  founder.origin = ['--swarm', 'swarm.yaml']
  await moveIn(founder)
}

export async function newcomer(life: Life, spelling: Spelling): Promise<Site> {
  const site = life.addSite()
  await life.must(site, ['key', '--data', site.spell(spelling)])
  await moveIn(site)
  return site
}

async function moveIn(site: Site): Promise<void> {
  site.peer = (await readIdentity(keyPath(site.state())))?.peer ?? ''
  site.addUserFiles()
}

/** scripts/releases/record-state.ts says how these directories were made. */
async function restore(life: Life, release: string): Promise<void> {
  const { kind, members } = life.setup
  const stored = kind === 'private' ? ['private'] : members === 1 ? ['finished'] : ['stopped/1', 'stopped/2']
  const isWhole = stored[0] === 'finished'
  life.run = { after: 0, rounds: isWhole ? 20 : 40, firstStart: 0, isDisturbed: !isWhole }
  const ports = new Map<string, string>()
  for (const name of stored) {
    const site = life.addSite()
    life.members.push(site)
    life.transcript.push(`# ${site.name} has the directory "${name}" of ${versionOf(release)}`)
    await restoreDirectory(release, name, site.state())
    // Two sequences with the same stored keys must never meet at the stored ports.
    for (const [port] of readText(site.state('swarm.json')).matchAll(/\/tcp\/\d+/g))
      if (!ports.has(port)) ports.set(port, `/tcp/${await freePort()}`)
    for (const file of filesUnder(site.state()).filter((file) => file.endsWith('.json'))) {
      const recorded = readText(site.state(file))
      const moved = recorded
        .replaceAll(recordedIn, site.home)
        .replace(/\/tcp\/\d+/g, (port) => ports.get(port) ?? port)
      if (moved !== recorded) writeFileSync(site.state(file), withoutChecksum(moved))
    }
    if (kind === 'private') restoreLedger(site, release)
    site.hasJoined = true
    await moveIn(site)
  }
}

function restoreLedger(site: Site, release: string): void {
  mkdirSync(site.file('ledgers'))
  const from = folderOf(release, 'stored/ledgers')
  const bookmark = site.file(join('ledgers', basename(placesOf(site.file('table.csv')).bookmark)))
  for (const name of readdirSync(from))
    if (name.endsWith('.json'))
      writeFileSync(bookmark, withoutChecksum(readText(join(from, name))).replaceAll(recordedIn, site.home))
    else copyFileSync(join(from, name), site.file(join('ledgers', name)))
}

async function freePort(): Promise<number> {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}
