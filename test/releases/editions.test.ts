/** A released edition is frozen. scripts/releases/record-init.ts has recorded each one with the release's own code. */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { init } from '../../src/commands/swarm/init.ts'
import { type Edition, editions } from '../../src/util/behaviours.ts'
import { writtenByInit } from './init-cases.ts'
import { folderOf } from './releases.ts'

/** A release whose plain `init` wrote the edition. */
const releaseOf: Readonly<Record<Edition, string>> = { 1: 'b1114abd', 2: '7105fb2c', 3: '1942febc' }

for (const edition of editions)
  test(`init --set edition=${edition} writes the settings that ${releaseOf[edition]} wrote`, async () => {
    const recorded = JSON.parse(await readFile(folderOf(releaseOf[edition], 'stored/init.json'), 'utf8'))
    // `scriptMomentum` replaces this setting for a script, so a file with it gets SWARM_NO_EFFECT.
    delete recorded['private script']['training.momentum']
    assert.deepEqual(await writtenByInit(init, [`edition=${edition}`]), recorded)
  })
