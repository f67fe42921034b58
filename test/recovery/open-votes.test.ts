/** The limit on undecided votes in docs/reference/LIMITS.md. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { simulateDaemons } from '../virtual/swarm.ts'

test('a member has at most 16 open votes', () =>
  simulateDaemons(1, async (swarm) => {
    const machines = await swarm.gather({ n: 4, f: 1 })
    await swarm.learnTogether(machines)
    const [voter = assert.fail()] = machines
    const voteForStranger = async () =>
      voter.members('add', `${peerIdFromPrivateKey(await generateKeyPair('Ed25519'))}`).catch(String)
    for (let count = 0; count < 16; count++) assert.doesNotMatch(await voteForStranger(), /DAEMON_BAD_CHANGE/)
    assert.match(await voteForStranger(), /DAEMON_BAD_CHANGE.*16 open votes/)
  }))
