/** Lets a release store small sweeps, to which a second command adds a seed. */
import { execFileSync } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'

const handwritten = `name: small
n: 4
f: 1
attack: [none, sign-flip]
task: { data: quadratic, dimension: 3 }
training: { steps: 2 }
agreement: { rule: trmean }
synchrony: { late: 0 }
`

export async function recordSweep(cli: string, stored: string): Promise<void> {
  await recordScenario(cli, handwritten, join(stored, 'sweep'))
  await recordScenario(cli, `${handwritten}edition: 3\n`, join(stored, 'sweep-of-edition-3'))
}

async function recordScenario(cli: string, scenario: string, folder: string): Promise<void> {
  await using scratch = await makeTemporaryDirectory('medoid-release-')
  writeFileSync(join(scratch.path, 'scenario.yaml'), scenario)

  const simulate = [cli, 'simulate', 'scenario.yaml', '--jobs', '1', '--out', 'out']
  for (const flags of [[], ['--arm', '2', '--seed', '7']])
    execFileSync(process.execPath, [...simulate, ...flags], { cwd: scratch.path })

  // medoid reads only the journal, and writes the tables and plots anew.
  for (const file of ['scenario.yaml', 'out/runs.jsonl']) cpSync(join(scratch.path, file), join(folder, file))
}
