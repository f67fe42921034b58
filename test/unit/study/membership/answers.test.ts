/** What the founder tells new and former sites. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { FounderBoard } from '../../../../src/study/founder-board.ts'
import { FounderView } from '../../../../src/study/founder-view.ts'
import type { StudyRun } from '../../../../src/study/history.ts'
import { changedStudy } from '../../../../src/study/membership/changed-study.ts'
import { signSiteVote } from '../../../../src/study/membership/site-change.ts'
import { decidedChanges, listIdOf } from '../../../../src/study/membership/site-lists.ts'
import { maxChangesInAnswer } from '../../../../src/study/membership/vote-messages.ts'
import { decodeStudyAnswer, encodePoll, type StudyPoll } from '../../../../src/study/messages.ts'
import { digestOfRequest } from '../../../../src/study/missed/request-digest.ts'
import { type SiteOptions, StudySite } from '../../../../src/study/site.ts'
import type { Study } from '../../../../src/study/study-file.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { acceptedStudy } from '../accepted-study.ts'
import { idlePoll } from '../idle-poll.ts'
import { allKeys, everybody, type Name } from '../mock-sites.ts'
import { changeOf, decidedBy, studyAfter } from './voting.ts'

const file = acceptedStudy()
const queued = (number: number): StudyRun => ({ number, request: { set: {} }, state: 'queued', sites: {} })

function siteOf(name: Name, study: Study, runs: readonly StudyRun[] = []): StudySite {
  const options: Partial<SiteOptions> = { study, identity: allKeys[name], log: silentLog }
  return new StudySite(options as SiteOptions, runs)
}

async function ask(board: FounderBoard, name: Name, poll: Partial<StudyPoll>): Promise<string> {
  const text = await encodePoll(allKeys[name], 'caller', { ...idlePoll(file.id), ...poll })
  return (await board.answer(text, 'caller')) ?? ''
}

test('a former site learns no later run or change, and neither its reports nor its votes count', async () => {
  const removed = studyAfter(file, ['Zurich'], [], 2)
  const study = studyAfter(removed, [], ['Basel'], 2)
  const founder = siteOf('Bern', study, [queued(1), queued(2)])
  const vote = signSiteVote(allKeys.Zurich, changeOf(study, [], ['Chur']))
  const answer = decodeStudyAnswer(
    await ask(new FounderBoard(founder), 'Zurich', {
      reports: [{ number: 2, digest: digestOfRequest(queued(2).request), state: 'refused' }],
      votes: { changes: 0, seen: file.id, vote },
    }),
  )
  assert.ok(answer?.is === 'runs')
  assert.deepEqual(
    answer.runs.map(({ number }) => number),
    [1],
  )
  assert.deepEqual(answer.votes, { list: listIdOf(removed), changes: decidedChanges(removed), open: [] })
  assert.deepEqual([founder.book.get(2).sites, founder.votes.open], [{}, []])
})

test('a site that has missed many changes takes no run before it has verified them all', async () => {
  let study = file
  let out: string[] = []
  for (let i = 0; i <= maxChangesInAnswer; i++) {
    const { peer } = await newIdentity()
    study = changedStudy(study, decidedBy(everybody, { after: listIdOf(study), out, in: [{ peer }] }))
    out = [peer]
  }
  const board = new FounderBoard(siteOf('Bern', study, [queued(1)]))
  const site = siteOf('Geneva', file)
  const view = new FounderView(site)
  for (const runs of [0, 1]) {
    assert.ok(view.receive(await ask(board, 'Geneva', view.nextPoll())))
    assert.deepEqual([site.book.runs.length, view.disagreement], [runs, undefined])
  }
  assert.deepEqual(site.options.study.sites, study.sites)
})
