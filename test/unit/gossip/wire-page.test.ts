/** src/peer/README.md lists exactly the protocol ids and the gossip topic of the sources. */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { type ProtocolName, protocolId, topicOf } from '../../../src/gossip/wire.ts'
import { inlineCode, pageOf, root, tableRows } from '../../harness/markdown.ts'

const page = pageOf('src/peer/README.md')
const read = (file: string) => readFileSync(join(root, file), 'utf8')

/** The compiler makes every caller of `protocolId` use a member of the type `ProtocolName`. */
function ownIds(): string[] {
  const [union = ''] = /export type ProtocolName =.*?\n\n/s.exec(read('src/gossip/wire.ts')) ?? []
  return [...union.matchAll(/'([\w-]+)'/g)].map(([, name]) => protocolId(name as ProtocolName))
}

/** The ids that the sources spell out, such as those of libp2p's own protocols. */
function literalIds(): string[] {
  return globSync('src/**/*.ts', { cwd: root }).flatMap(
    (file) => read(file).match(/(?<=')\/(?:medoid|libp2p|ipfs|meshsub)\/[^']*(?=')/g) ?? [],
  )
}

test('src/peer/README.md has one row for each protocol id in the sources, and none for another', () => {
  const listed = tableRows(page)
    .flatMap(([text = '']) => inlineCode({ text }))
    .filter((code) => code.startsWith('/'))
  assert.deepEqual(listed.sort(), [...new Set([...ownIds(), ...literalIds()])].sort())
})

test('src/peer/README.md names the gossip topic', () => {
  const topic = topicOf(Uint8Array.of(0xff)).replace('ff', 'DIGEST')
  assert.ok(inlineCode(page).includes(topic), topic)
})
