/** `medoid init` writes the wait for absent members unasked. So a file in which it cannot apply stays valid. */
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { check } from '../../../../src/cli/swarm/check.ts'
import { admitOnly, init } from '../../../../src/cli/swarm/init.ts'
import { initStudy } from '../../../../src/cli/swarm/init-study.ts'
import { applyAssignments } from '../../../../src/settings/init/assignments.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { checkFounder } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { formatSwarmFile, parseSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import type { StudyRun } from '../../../../src/study/history.ts'
import { mayStartWithout } from '../../../../src/study/missed/attendance.ts'
import { parseStudyFile } from '../../../../src/study/study-file.ts'
import { acceptedStudy, keys, newKeys } from '../../study/accepted-study.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-idle-wait-'))
after(() => rm(directory, { recursive: true }))

const admit = [keys.Geneva.peer, keys.Lugano.peer, keys.Zurich.peer]
const written = formatSwarmFile(newSwarm(admitOnly(admit)).settings)

async function printedBy(command: (print: (line: string) => void) => Promise<unknown>): Promise<string> {
  const lines: string[] = []
  await command((line) => lines.push(line))
  return lines.join('\n')
}

const checked = (file: string) =>
  printedBy((print) => check({ file, outsideProof: true, json: false }, print))

for (const change of [
  'membership.policy=open',
  'agreement.protocol=btard',
  'n=3',
  'n=2',
  'f=0',
  `membership.peers=[${[...admit, newKeys.Basel.peer]}]`,
])
  test(`a founder may edit the file of init --admit: ${change.slice(0, 30)}`, () => {
    const swarm = parseSwarmFile(written, (file) => applyAssignments([change], file))
    assert.equal(swarm.settings.membership.waitForAbsentMs, 600_000)
    checkFounder(swarm, keys.Bern.peer)
  })

test('check says that the wait has no effect in an open swarm', async () => {
  const file = join(directory, 'open.yaml')
  await writeFile(file, written.replace('policy: listed', 'policy: open'))
  const printed = await checked(file)
  assert.match(printed, /^warning +SWARM_NO_EFFECT: membership.waitForAbsentMs .*policy is open/m)
  assert.match(printed, /a run starts only with all members/)
})

test('init says that the wait has no effect if the founder chooses among the listed peers', async () => {
  const set = [`membership.peers=[${[...admit, newKeys.Basel.peer]}]`, 'membership.waitForAbsentMs=1000']
  const flags = { file: join(directory, 'long.yaml'), data: join(directory, 'long'), admit, set }
  const printed = await printedBy((print) => init(flags, print))
  assert.match(printed, /^warning +SWARM_NO_EFFECT: .* 4 places for 5 peers/m)
  assert.match(printed, /a run starts only with all members/)
})

test('a draft of a study has the wait once its sites are filled in, and check says so', async () => {
  const file = join(directory, 'study.yaml')
  const flags = { file, data: join(directory, 'study'), study: true, set: [], vary: [] }
  const printed = [await printedBy((print) => initStudy(flags, print)), await checked(file)]
  const draft = await readFile(file, 'utf8')
  const text = draft.replace('policy: open', 'policy: listed').replace('peers: []', `peers: [${admit}]`)
  assert.equal(parseStudyFile(text).settings.membership.waitForAbsentMs, 600_000)
  await writeFile(file, text)
  for (const lines of [...printed, await checked(file)]) {
    assert.match(lines, /a run can start with 3 members/)
    assert.doesNotMatch(lines, /waitForAbsentMs/)
  }
})

test("a study's run waits for all sites if none can join it later", () => {
  const mayStart = (protocol: string) => {
    const { settings } = acceptedStudy('membership.waitForAbsentMs=1000', `agreement.protocol=${protocol}`)
    return mayStartWithout([keys.Zurich.peer], { request: {} } as StudyRun, settings)
  }
  assert.deepEqual(['local-steps', 'btard'].map(mayStart), [true, false])
})
