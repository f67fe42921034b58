/** A study's id depends on its defaults, so a site keeps those that it has accepted. */
import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { test } from 'node:test'
import { newIdentity } from '../../../src/peer/identity.ts'
import { withAcceptedDefaults } from '../../../src/study/accept-study.ts'
import { readAcceptedStudy, studyPaths } from '../../../src/study/study-directory.ts'
import { parseStudyFile, type Study, textWithDefaults } from '../../../src/study/study-file.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'

const [founder, ...others] = await Promise.all(
  Array.from({ length: 5 }, async () => (await newIdentity()).peer),
)
const text = `n: 5 # all sites
agreement: { protocol: learn, rule: mda }
membership: { policy: listed, peers: [${others}] }
study: { founder: ${founder} }
`

/** Returns the ids of the stored study, and of the one that `study up` continues with the file `given`. */
async function idsAfter(accepted: Study, given: string): Promise<string[]> {
  await using directory = await makeTemporaryDirectory('medoid-study-')
  const paths = studyPaths(directory.path)
  await writeFile(paths.accepted, textWithDefaults(accepted))
  await mkdir(paths.runs)
  const continued = await withAcceptedDefaults(directory.path, parseStudyFile(given))
  return [(await readAcceptedStudy(directory.path)).id, continued.id]
}

test('a study that has begun keeps its id, whichever defaults its release chose', async () => {
  const today = parseStudyFile(text)
  assert.equal(today.settings.agreement.rule, 'normalise>nnm>mda>clamp')

  const chosenEarlier = [today.defaults, {}, { ...today.defaults, 'training.steps': 77 }]
  for (const accepted of chosenEarlier.map((defaults) => parseStudyFile(text, defaults)))
    assert.deepEqual(await idsAfter(accepted, text), [accepted.id, accepted.id])
})

test('a file that states another value is another study', async () => {
  for (const changed of [text.replace('rule: mda', 'rule: median'), `${text}training: { steps: 3 }`]) {
    const [stored, continued] = await idsAfter(parseStudyFile(text), changed)
    assert.notEqual(continued, stored)
  }
})
