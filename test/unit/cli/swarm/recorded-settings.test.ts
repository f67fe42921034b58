/**
 * The published results were measured with files of `medoid init` that stated every default. The fixture has their
 * settings, as far as they differ from the plain values. Today's short files must resolve to the same.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { type InitFlags, init } from '../../../../src/cli/swarm/init.ts'
import { initStudy } from '../../../../src/cli/swarm/init-study.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { parseSettingsYaml, parseSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { settingRows } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { parseStudyFile } from '../../../../src/study/study-file.ts'
import { valueAt } from '../../../../src/util/settings-table.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

interface Recorded {
  /** `admit` is the number of the other members. */
  readonly flags: Omit<InitFlags, 'file' | 'admit'> & { readonly admit?: number; readonly study?: boolean }
  readonly settings: Readonly<Record<string, unknown>>
}

const recorded: Recorded[] = readFileSync(
  join(import.meta.dirname, '../../../fixtures/init-settings.jsonl'),
  'utf8',
)
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line))

const leaves = settingRows().filter(({ allowed }) => allowed !== undefined)

function changedIn(settings: object): Record<string, unknown> {
  const values = leaves.map(
    ({ path, fallback }) => [path, valueAt(settings, path.split('.')), fallback] as const,
  )
  const changed = values.filter(
    ([path, value, fallback]) =>
      value !== undefined &&
      !['edition', 'membership.peers'].includes(path) &&
      !isDeepStrictEqual(value, fallback),
  )
  return Object.fromEntries(changed.map(([path, value]) => [path, value]))
}

/** Unless the user had named their kind, `--learn` took the data of the models `table` and `gpt` for pictures. */
function corrected({ flags, settings }: Recorded): Recorded['settings'] {
  const { 'data.normalise': normalise, ...others } = settings
  if (flags.learn === undefined || normalise !== 'all' || settings['data.kind'] === undefined) return settings
  const hasClasses = settings['data.kind'] === 'table' && settings['data.predict'] === undefined
  return { ...others, ...(hasClasses && { 'training.weightPrior': 3 }) }
}

async function runInit(folder: string, name: string, { admit: others, ...flags }: Recorded['flags']) {
  const keys = await Promise.all(Array.from({ length: others ?? 0 }, newIdentity))
  const file = join(folder, `${name}.yaml`)
  const all = {
    ...flags,
    file,
    data: join(folder, 'state'),
    ...(others && { admit: keys.map(({ peer }) => peer) }),
  }
  await (flags.study ? initStudy({ ...all, vary: [] }, () => {}) : init(all, () => {}))
  return readFileSync(file, 'utf8')
}

test('each file of init has at most twelve settings, and resolves to the recorded ones', async () => {
  await using folder = await makeTemporaryDirectory('medoid-init-')
  for (const [i, one] of recorded.entries()) {
    const { flags } = one
    const text = await runInit(folder.path, `${i}`, flags)
    const written = parseSettingsYaml(text)
    const stated = leaves.filter(({ path }) => valueAt(written, path.split('.')) !== undefined)
    assert.ok(stated.length <= 12, text)

    const resolved = (flags.study ? parseStudyFile : parseSwarmFile)(text).settings
    assert.deepEqual(changedIn(resolved), corrected(one), JSON.stringify(flags))
  }
})
