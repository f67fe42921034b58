/** A swarm in which one operator has set MEDOID_MEMBER, and the roster numbers the other members. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { killAll, Medoid, onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, temporaryDirectory, waitForStatus } from './daemons.ts'

/** It never ends its first round. */
const script = `import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const swarm = await medoid.join({ w: new Float32Array(1) })
await swarm.receive()
setInterval(() => {}, 1000)`

test('members see a chosen partition, and the one that also has it is told a free one', async () => {
  const cwd = await temporaryDirectory()
  await writeFile(join(cwd, 'train.mjs'), script)
  await initScriptFile(join(cwd, 'swarm.yaml'), 'n=3', 'f=0')
  const up = (data: string, MEDOID_MEMBER: string, ...origin: readonly string[]) => {
    const options = ['--data', data, '--trainer', `'${process.execPath}' train.mjs`, ...onLoopback]
    return new Medoid(['up', ...origin, ...options], { cwd, env: { ...process.env, MEDOID_MEMBER } })
  }
  const newKey = async (data: string) => {
    const [id = ''] = /12D3KooW\w+/.exec(await new MedoidProcess(cwd, 'key', '--data', data).succeeds()) ?? []
    return { data, id }
  }
  // The roster gives the smaller id the number 2.
  const [assigned, chooser] = [await newKey('a'), await newKey('b')].sort((a, b) => (a.id < b.id ? -1 : 1))
  assert.ok(assigned && chooser)
  const shownAtFounder = (peer: string, partition: number) =>
    waitForStatus(join(cwd, 'founder'), ({ roster }) => roster?.partitions?.[peer] === partition)

  const invitation = await up('founder', '', '--swarm', 'swarm.yaml').invitation()
  const second = up(assigned.data, '', ...invitation)
  up(chooser.data, '2', ...invitation)
  await shownAtFounder(chooser.id, 2)
  await shownAtFounder(assigned.id, 2)
  const { warnings = [] } = await waitForStatus(join(cwd, assigned.data), ({ warnings = [] }) =>
    warnings.some(({ code }) => code === 'DAEMON_SAME_PARTITION'),
  )
  assert.match(
    warnings.map(({ message }) => message).join('\n'),
    /has the partition 2, .* no member has the partition 3\. .* MEDOID_MEMBER=3\./,
  )

  await killAll([second])
  up(assigned.data, '3', ...invitation)
  await shownAtFounder(assigned.id, 3)
})
