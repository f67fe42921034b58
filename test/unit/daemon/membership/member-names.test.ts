import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withNames } from '../../../../src/daemon/membership/member-names.ts'
import { peerError } from '../../../../src/peer/errors.ts'

const graz = `12D3KooW${'g'.repeat(44)}`
const linz = `12D3KooW${'z'.repeat(44)}`
const names = new Map([
  [graz, 'graz'],
  [linz, 'St. Mary'],
])

test('a name stands before an id in a sentence, also before and after a command', () => {
  assert.equal(
    withNames(`${graz} is away. Run: medoid members remove ${graz}. Then ask ${linz}.`, names),
    `graz (${graz}) is away. Run: medoid members remove ${graz}. Then ask St. Mary (${linz}).`,
  )
})

test('commands and addresses stay as users must paste them', () => {
  for (const text of [
    peerError({ code: 'PEER_NOT_A_MEMBER_YET', self: graz, needed: 4 }).message,
    `npx medoid members replace ${graz} ${linz} --data .medoid/founder`,
    `'/my tools/medoid' up --rounds 40 --add ${graz},${linz}`,
    `medoid study members add ${graz} --name NAME`,
    `/ip4/192.0.2.1/tcp/4001/p2p/${graz}`,
  ])
    assert.equal(withNames(text, names), text)
})
