import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseStudyDraft, withNewSites } from '../../../src/study/rehearsed-study.ts'
import { siteName } from '../../../src/study/study-file.ts'
import { acceptedStudy, keys } from './accepted-study.ts'

test('each site of a rehearsal has the size of the real site with its name', async () => {
  const { text } = acceptedStudy(`membership.sizes.${keys.Bern.peer}=700`)
  const study = await withNewSites(parseStudyDraft(text))
  const { sizes } = study.settings.membership
  const sized = study.sites.filter((peer) => sizes?.[peer] === 700)
  assert.deepEqual(
    sized.map((peer) => siteName(study, peer)),
    ['Bern'],
  )
})
