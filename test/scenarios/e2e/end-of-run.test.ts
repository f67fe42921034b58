/** What `status` and a later `up` make of a run that has ended. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { latestStatus, status } from '../../../src/cli/swarm/status.ts'
import { askEnd } from '../../../src/daemon/status/control-socket.ts'
import { createIdentity } from '../../../src/peer/identity.ts'
import { MedoidProcess, startSwarm } from './daemons.ts'

const script = [process.execPath, fileURLToPath(new URL('member-script.ts', import.meta.url))]
/** A script that validates. It warns while the file `broken` exists, and then fails after its loop. */
const trainer = [
  `test -e broken && echo "medoid: warning: The script replaces the swarm's model in round 1."`,
  `OMP_NUM_THREADS=1 ${script.map((path) => JSON.stringify(path)).join(' ')} 12 && test ! -e broken`,
].join('; ')
const flags = ['--dataset', '16', '--no-page']

async function shownStatus(data: string): Promise<string> {
  const lines: string[] = []
  await status({ data, json: false }, (line) => lines.push(line)).catch((error) =>
    lines.push(`exit: ${error.message}`),
  )
  return lines.join('\n')
}

test('the end of a run', async (t) => {
  const settings = ['agreement.protocol=local-steps', 'f=0', 'training.steps=2', 'evaluation.everySteps=1']
  const swarm = await startSwarm(1, settings, [[...flags, '--trainer', `touch broken; ${trainer}`]])
  const {
    directory,
    data: [data = ''],
  } = swarm
  const up = (...more: string[]) =>
    new MedoidProcess(directory, 'up', '--data', data, ...flags, '--trainer', trainer, ...more)
  const own = join(data, 'own.safetensors')

  await t.test("status has the script's failure, and the file for help only its code", async () => {
    assert.equal(await swarm.peers[0]?.ended(), 1)
    assert.match(await shownStatus(data), /\(failed, .*\nfailure +MODEL_TRAINER_BAD_END.*\nexit: /s)
    assert.equal((await latestStatus(data))?.failure?.message, 'MODEL_TRAINER_BAD_END')
  })

  await t.test('a restart clears the failure, and keeps warning, verdict and own model', async () => {
    await rm(join(directory, 'broken'))
    const { mtimeMs } = await stat(own)
    const output = await up('--best', 'loss', '--baseline').succeeds()
    assert.equal((await stat(own)).mtimeMs, mtimeMs)
    assert.match(output, /BUT the script did not keep.*x alone.*chosen by the loss on 3 held-out/s)
    const shown = await shownStatus(data)
    assert.match(shown, /\(finished, .*\nwarning +MODEL_TRAINER_REPLACED.*\nverdict /s)
    assert.doesNotMatch(shown, /^(?:failure|exit:) /m)
    assert.match(await readFile(join(data, 'medoid.log'), 'utf8'), /--best keeps no round/)
  })

  await t.test('a peer on another machine is neither finished nor stopped', async (t) => {
    const { peer } = await createIdentity(join(directory, 'absent.key'))
    const waiting = up('--rounds', '4', '--add', peer)
    t.after(() => {
      waiting.kill('SIGTERM')
      return waiting.ended()
    })
    await waiting.invitation()
    await writeFile(
      join(data, 'lock'),
      JSON.stringify({ pid: 7, host: 'node-2', socket: join(data, 'none') }),
    )
    assert.match(await shownStatus(data), /\(out of reach.*exit: DAEMON_NO_ANSWER.* on node-2/s)
    await assert.rejects(askEnd(data, true), /DAEMON_NO_ANSWER.* on node-2/)
  })

  await t.test('more rounds for which nobody came leave the run finished', async () => {
    assert.match(await shownStatus(data), /\(finished, .*\nround +2 of 2/s)
  })

  await t.test('the next run inherits no warning, verdict or own model', async () => {
    const before = await readFile(own)
    await up('--rounds', '4', '--no-baseline').succeeds()
    assert.doesNotMatch(await shownStatus(data), /^(?:warning|verdict|exit:) /m)
    assert.ok(!existsSync(own))
    assert.deepEqual(await readFile(join(data, 'round-2', 'own.safetensors')), before)
  })

  await t.test(
    'a continued run that has lost its checkpoint ends with its model, and says how to go on',
    async () => {
      await rm(join(data, 'checkpoint.safetensors'))
      assert.match(await up('--no-baseline').succeeds(), /^done +4 rounds/m)
      const refused = up('--rounds', '6')
      assert.equal(await refused.ended(), 1)
      assert.match(refused.errors, /init next\.yaml --from/)
    },
  )
})
