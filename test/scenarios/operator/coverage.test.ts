import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { readUsage } from '../../../scripts/usage.ts'
import { drawn, harmless } from './coverage.ts'
import { filesUnder, readText } from './files.ts'

test('every command and option is either drawn by the search or listed as harmless', async () => {
  const [, ...commands] = await readUsage(process.env.MEDOID_CLI)
  const rows = [...Object.entries(drawn).map((row) => row.join(' ')), ...Object.values(harmless).flat()]
  const listed = rows.flatMap((row) => {
    const [command, ...options] = row.split(/\s+(?=--)/)
    return options.length === 0 ? [row] : options.map((option) => `${command} ${option}`)
  })
  const offered = commands.flatMap(({ name, options }) =>
    name in drawn
      ? options.filter((option) => option.name !== '--help').map((option) => `${name} ${option.name}`)
      : [name],
  )
  assert.deepEqual(
    {
      missingInCoverageTs: offered.filter((words) => !listed.includes(words)),
      notOffered: listed.filter((words) => !offered.includes(words)),
    },
    { missingInCoverageTs: [], notOffered: [] },
  )
})

test('every option that is listed as drawn occurs in the code of the search', () => {
  const files = [
    ...filesUnder(import.meta.dirname).filter((name) => !name.startsWith('coverage')),
    '../../harness/medoid-process.ts',
  ]
  const typed = new Set(
    files.flatMap((name) => readText(join(import.meta.dirname, name)).match(/(?<=[' ])--[a-z-]+/g) ?? []),
  )
  const options = Object.values(drawn).flatMap((row) => row.split(/\s+/))
  assert.deepEqual(
    options.filter((option) => !typed.has(option)),
    [],
  )
})
