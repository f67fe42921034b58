/** A founder with a script that restarts without `--data` runs its script to find its state directory. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, readReport, temporaryDirectory, waitForStatus } from './daemons.ts'

const pacedScript = [process.execPath, join(import.meta.dirname, 'paced-script.ts')]
  .map((path) => JSON.stringify(path))
  .join(' ')

/** It loads for as long as the test wants if it only shows its model. Its first round lasts until the file `go` exists. */
const scriptUntil = (loaded: string) =>
  `while [ "$MEDOID_PHASE" = probe ] && [ ! -e '${loaded}' ]; do sleep 0.1; done; exec ${pacedScript} 1 go 0`

test('the others wait for a restarted founder while its script shows which run it belongs to', async () => {
  const directory = await temporaryDirectory()
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=4', 'training.steps=2')
  // The probe works in a copy of the directory.
  const loaded = join(await temporaryDirectory(), 'loaded')
  const up = (...flags: string[]) =>
    new MedoidProcess(
      directory,
      'up',
      ...flags,
      ...onLoopback,
      '--no-page',
      '--no-baseline',
      '--trainer',
      scriptUntil(loaded),
    )

  const founderData = join(directory, '.medoid/founder')
  const joinerData = [1, 2, 3].map((k) => join(directory, `joiner-${k}`))
  const founder = up('--swarm', 'swarm.yaml')
  const invitation = await founder.invitation()
  const joiners = joinerData.map((data) =>
    up(...invitation, '--data', data, '--report', join(data, 'report.json')),
  )
  for (const data of [founderData, ...joinerData])
    await waitForStatus(data, ({ phase }) => phase === 'learning')

  const { peer: founderId } = await waitForStatus(founderData, () => true)
  const untilFounderIs = async (expected: 'connected' | 'away') => {
    for (const data of joinerData)
      await waitForStatus(data, ({ members }) => {
        const isConnected = members.find(({ peer }) => peer === founderId)?.connected
        return (isConnected ? 'connected' : 'away') === expected
      })
  }
  founder.kill('SIGKILL')
  await untilFounderIs('away')

  const restarted = up('--swarm', 'swarm.yaml')
  await untilFounderIs('connected')
  assert.doesNotMatch(restarted.errors, /ready to train/)

  for (const data of [founderData, ...joinerData]) await writeFile(join(data, 'go'), '')
  for (const data of joinerData)
    await waitForStatus(data, ({ waitingFor }) => isDeepStrictEqual(waitingFor, [founderId]))

  await writeFile(loaded, '')
  for (const peer of [restarted, ...joiners]) await peer.succeeds()

  assert.match(restarted.output, /^model .*\.medoid\/founder\//m)
  for (const data of joinerData) {
    const { members, faults } = await readReport(data)
    assert.deepEqual([members.map(({ missed }) => missed), faults], [[0, 0, 0, 0], []])
  }
})
