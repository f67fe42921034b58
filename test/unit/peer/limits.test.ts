/** Each constant that docs/reference/LIMITS.md or src/peer/README.md names has the value that stands beside it. */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import * as chunks from '../../../src/gossip/chunks.ts'
import * as datagram from '../../../src/gossip/datagram.ts'
import { maxGossipRpcBytes } from '../../../src/gossip/gossipsub.ts'
import * as pullFrames from '../../../src/gossip/pull-frames.ts'
import * as trainer from '../../../src/model/trainer/messages.ts'
import type { Allowance } from '../../../src/peer/limits/allowance.ts'
import { defaultHostLimits } from '../../../src/peer/limits/connections.ts'
import { checkLimits, defaultWireLimits } from '../../../src/peer/limits/pulls.ts'
import { maxModelBytes } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { inlineCode, pageOf, root, tableRows } from '../../harness/markdown.ts'

const peerLimits: object[] = await Promise.all(
  globSync('src/peer/limits/*.ts', { cwd: root }).map((file) => import(`../../../${file}`)),
)

const exported: Readonly<Record<string, unknown>> = {
  maxGossipRpcBytes,
  maxModelBytes,
  ...trainer,
  ...datagram,
  ...pullFrames,
  ...Object.fromEntries(peerLimits.flatMap(Object.entries)),
  ...defaultHostLimits,
  ...defaultWireLimits,
}

const sources = globSync('src/**/*.ts', { cwd: root })
  .map((file) => readFileSync(join(root, file), 'utf8'))
  .join('\n')

/** Finds a constant of any other module, also a private one. It must be a number, or a product or power of two numbers. */
function literalValue(name: string): number {
  const pattern = `^(?:export )?const ${name} = ([\\d_]+)(?: (\\*+) (\\d+))?$`
  const [match, ...others] = sources.matchAll(new RegExp(pattern, 'gm'))
  assert.ok(match !== undefined && others.length === 0, `src must have exactly one constant ${name}`)
  const [, left = '', operator, right = '1'] = match
  const number = Number(left.replaceAll('_', ''))
  return operator === '**' ? number ** Number(right) : number * Number(right)
}

/** Formats a constant, or a field such as `memberAllowance.pings`, as the manual does. */
function formatLimit(path: string): string {
  const [name = '', field] = path.split('.')
  const constant = exported[name] ?? literalValue(name)
  const limit = field ? (constant as Record<string, Allowance>)[field] : constant
  if (typeof limit === 'number') return limit.toLocaleString('en')
  const { atOnce, perSecond } = limit as Allowance
  return `${atOnce.toLocaleString('en')}, and ${perSecond.toLocaleString('en')} more each second`
}

for (const [page, column] of [
  ['docs/reference/LIMITS.md', 1],
  ['src/peer/README.md', 2],
] as const)
  test(`${page} has the value of each constant that it names`, () => {
    const rows = tableRows(pageOf(page)).filter((row) => /^`[a-z]/.test(row[column] ?? ''))
    assert.ok(rows.length > 15, `only ${rows.length} constants were found`)
    for (const row of rows) {
      const names = inlineCode({ text: row[column] ?? '' })
      assert.equal(row[column + 1], names.map(formatLimit).join(', '), names.join())
    }
  })

test('src/peer/README.md has the largest frame of each protocol without a named constant', () => {
  const rows = tableRows(pageOf('src/peer/README.md')).filter(
    ([, , constant, frame = '']) => constant === '' && /^\d/.test(frame),
  )
  assert.ok(rows.length > 0)
  for (const [id = '', , , frame] of rows) {
    const source = readFileSync(join(root, 'src/peer', /\((.*\.ts)\)/.exec(id)?.[1] ?? ''), 'utf8')
    const [, number = '', factor] = /^ {2}maxBytes: ([\d_]+)(?: \* (\w+))?,$/m.exec(source) ?? []
    const bytes = Number(number.replaceAll('_', '')) * (factor ? literalValue(factor) : 1)
    assert.equal(frame, bytes.toLocaleString('en'), id)
  }
})

test('limits that contradict each other are rejected', () => {
  checkLimits(defaultWireLimits)
  const wrong = [
    { inlineLimit: -1 },
    { inlineLimit: 1.5 },
    { inlineLimit: chunks.chunkBytes },
    { stallTimeoutMs: 0 },
    { stallTimeoutMs: 10_000 },
    { chunkTimeoutMs: Number.NaN },
    { frameTimeoutMs: 0 },
  ]
  for (const change of wrong)
    assert.throws(
      () => checkLimits({ ...defaultWireLimits, ...change }),
      (error) => isCodedError(error, 'PEER_BAD_LIMITS'),
    )
})
