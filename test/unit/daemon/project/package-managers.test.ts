/** The cases of test/fixtures/project-copies.json that need uv, Poetry or pnpm, beside `PYTHON` or on the PATH. */
import { test } from 'node:test'
import { copiersOf, copyCases, playCase } from './copy-cases.ts'

for (const one of copyCases.filter(({ needsTools }) => needsTools))
  for (const copier of copiersOf(one)) test(`${one.name}: ${copier}`, (t) => playCase(t, one, copier))
