/** What the sites of a study send each other: polls, their answers, and the signed settings of a run. Also study files. */
import assert from 'node:assert/strict'
import { type Identity, signDocumentBytes } from '../../../../src/peer/identity.ts'
import { parseSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { acceptRun } from '../../../../src/study/acceptance.ts'
import { FounderBoard } from '../../../../src/study/founder-board.ts'
import { FounderView } from '../../../../src/study/founder-view.ts'
import type { StudyRun } from '../../../../src/study/history.ts'
import { decodePoll, decodeStudyAnswer, encodePoll } from '../../../../src/study/messages.ts'
import { StudySite } from '../../../../src/study/site.ts'
import { parseStudyFile } from '../../../../src/study/study-file.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { acceptedStudy, keys } from '../../../unit/study/accepted-study.ts'
import { idlePoll } from '../../../unit/study/idle-poll.ts'
import { oneOf, refusing } from '../target.ts'

/** The id is fixed, so that the polls of the corpus stay valid when a default of `init` changes. */
const study = { ...acceptedStudy('study.leaveOneOut.f=0'), id: 'a'.repeat(64) }
const first: StudyRun = { number: 1, request: { set: {} }, state: 'queued', sites: {} }
const past = { runs: [], now: 0 }

function siteOf(identity: Identity): StudySite {
  const unused = {
    data: '',
    code: '',
    maxDiskBytes: 0,
    outsideProof: false,
    inputs: { dataset: '', trainer: '' },
    tickMs: 0,
    signal: AbortSignal.abort(),
  }
  return new StudySite({ ...unused, study, identity, log: silentLog, startProcess: () => assert.fail() }, [
    first,
  ])
}

/** No poll may make the founder's answers unreadable for the other sites. */
async function answerPoll(text: string): Promise<boolean> {
  const answer = await new FounderBoard(siteOf(keys.Bern)).answer(text, 'caller')
  assert.ok(answer === undefined || decodeStudyAnswer(answer))
  return answer !== undefined
}

async function answerSignedPoll(bytes: Buffer): Promise<boolean> {
  const poll = bytes.toString()
  const signature = Buffer.from(await signDocumentBytes(keys.Geneva, 'study', Buffer.from(`caller\0${poll}`)))
  return answerPoll(JSON.stringify({ site: keys.Geneva.peer, poll, signature: signature.toString('base64') }))
}

async function takeAnswer(bytes: Buffer): Promise<boolean> {
  const site = siteOf(keys.Geneva)
  const view = new FounderView(site)
  if (!view.receive(bytes.toString())) return false
  for (const run of site.book.runs) {
    assert.ok(!['waiting', 'running', 'finished'].includes(run.state), 'only the site itself accepts a run')
    await refusing(() => {
      const { config = {}, agreement } = acceptRun(study, run, past).settings
      assert.match(`${config.net}`, /^(?:small|large)$/)
      assert.ok(typeof config.lr === 'number' && config.lr >= 0.001 && config.lr <= 0.1)
      assert.deepEqual(agreement, study.settings.agreement)
    })(bytes)
  }
  const poll = { ...idlePoll(study.id), ...view.nextPoll() }
  assert.ok(await decodePoll(await encodePoll(keys.Geneva, 'caller', poll), 'caller', study.sites))
  return true
}

function acceptDescription(bytes: Buffer): void {
  const description = bytes.toString()
  acceptRun(study, { ...first, document: { description, founder: keys.Bern.peer } }, past)
  const { settings } = parseSwarmDescription(description)
  for (const name of ['n', 'f', 'config', 'membership', 'training', 'privacy'] as const)
    assert.deepEqual(settings[name], study.settings[name])
}

export const fuzz = oneOf(
  (bytes) => answerPoll(bytes.toString()),
  answerSignedPoll,
  takeAnswer,
  refusing(acceptDescription),
  refusing((bytes) => parseStudyFile(bytes.toString())),
)
