/** No start of a script gets other statistics than the agreed ones, although the founder must sign its model. */
import assert from 'node:assert/strict'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { openKey } from '../../../src/daemon/state/key.ts'
import {
  makeStateDirectory,
  readMembership,
  writeMembership,
} from '../../../src/daemon/state/state-directory.ts'
import { signDocument, swarmIdOf } from '../../../src/peer/membership/swarm-document.ts'
import { silentLog } from '../../../src/util/log.ts'
import { killAll, onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { rosterIn } from '../../harness/recorded-roster.ts'
import { withPython } from '../../unit/model/trainer/line-trainer.ts'
import { assertNoFaults, MedoidProcess, readReport, temporaryDirectory, waitForStatus } from './daemons.ts'

/**
 * Both scripts note each answer in the file `answers`, keep the mean in a tensor and a fact, and build a random model. They
 * wait before `join` while the file `no-model` exists, and after their first round while `no-end` does.
 */
const clients = {
  Python: {
    options: withPython,
    file: 'train.py',
    runner: 'python3',
    script: `
import os, random, sys, time, medoid
here, x = os.path.dirname(__file__), float(sys.argv[1])
def wait_while(name):
    while os.path.exists(os.path.join(here, name)):
        time.sleep(0.02)
mean, std = medoid.common_statistics([[x + i] for i in range(21)], ["age"])
with open(os.path.join(here, "answers"), "a") as file:
    print(f"{mean[0]:g}", file=file)
print("has statistics")
wait_while("no-model")
model = {"w": [random.random()], "shift": [mean[0]]}
evaluate = lambda: {"loss": 1, "shift": model["shift"][0], "samples": 21}
with medoid.join(model, evaluate, facts={"mean": mean}) as swarm:
    while swarm.receive():
        if swarm.round > 1:
            wait_while("no-end")
        model["w"][0] += 1
        swarm.send(samples=21)
`,
  },
  JavaScript: {
    options: {},
    file: 'train.mjs',
    runner: `'${process.execPath}'`,
    script: `
import { appendFileSync, existsSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const [here, x] = [import.meta.dirname, Number(process.argv[2])]
async function waitWhile(name) {
  while (existsSync(here + '/' + name)) await setTimeout(20)
}
const { mean } = await medoid.commonStatistics(Array.from({ length: 21 }, (_, i) => [x + i]), ['age'])
appendFileSync(here + '/answers', mean[0] + '\\n')
console.log('has statistics')
await waitWhile('no-model')
const model = { w: Float32Array.of(Math.random()), shift: Float32Array.of(mean[0]) }
const evaluate = () => ({ loss: 1, shift: model.shift[0], samples: 21 })
const swarm = await medoid.join(model, { evaluate, facts: { mean } })
while (await swarm.receive()) {
  if (swarm.round > 1) await waitWhile('no-end')
  model.w[0] += 1
  await swarm.send({ samples: 21 })
}`,
  },
}

/** The script lies outside the working directory, so that its starts in copies note their answers too. */
async function openSites({ file, runner, script }: (typeof clients)[keyof typeof clients]) {
  const [directory, code] = [await temporaryDirectory(), await temporaryDirectory()]
  await writeFile(join(code, file), script)
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  const trainer = (x: number) => [
    '--trainer',
    `${runner} '${join(code, file)}' ${x}`,
    '--no-page',
    ...onLoopback,
  ]
  const at = (site: string) => join(directory, site)
  return {
    medoid,
    at,
    trainer,
    up: (site: string, x: number, ...words: readonly string[]) =>
      medoid('up', '--data', at(site), '--report', at(`${site}/report.json`), ...trainer(x), ...words),
    hold: (name: string) => writeFile(join(code, name), ''),
    release: (name: string) => rm(join(code, name)),
    answers: async () => [...new Set((await readFile(join(code, 'answers'), 'utf8')).trim().split('\n'))],
  }
}

for (const [name, client] of Object.entries(clients)) {
  test(
    `${name}: a founder that restarts before it signs, joiners and a latecomer get only agreed values`,
    client.options,
    async () => {
      const { medoid, at, up, hold, release, answers } = await openSites(client)
      const ids: string[] = []
      for (const site of ['Bern', 'Oslo', 'Riga']) {
        await makeStateDirectory(at(site))
        ids.push((await openKey(at(site), silentLog)).peer)
      }
      const set = setFlags(['training.steps=4', 'membership.waitForAbsentMs=1000'])
      await medoid('init', 's.yaml', '--script', '--data', 'Rome', '--admit', `${ids}`, ...set).succeeds()
      await Promise.all([hold('no-model'), hold('no-end')])

      const first = up('Rome', 10, '--swarm', 's.yaml')
      const invitation = await Promise.race([
        first.invitation(),
        first.says(/has statistics/).then(() => undefined),
      ])
      assert.ok(invitation, 'the script has got statistics before any member has joined')
      const joiners = [
        up('Bern', 20, ...invitation, '--no-baseline'),
        up('Oslo', 30, ...invitation, '--no-baseline'),
      ]
      await first.says(/has statistics/)
      const outline = await waitForStatus(
        at('Bern'),
        ({ doing }) => doing === "waiting for the founder's model",
      )
      await killAll([first])
      await release('no-model')

      const founder = up('Rome', 10)
      await waitForStatus(at('Bern'), ({ step }) => step >= 1)
      const latecomer = up('Riga', 900, ...invitation, '--no-baseline')
      await latecomer.says(/ready to train/)
      await release('no-end')
      for (const member of [founder, ...joiners, latecomer]) await member.succeeds()

      assert.deepEqual(await answers(), ['30'])
      const signed = (await readMembership(at('Rome')))?.document
      assert.equal(signed && swarmIdOf(signed), outline.swarm.id)
      for (const site of ['Rome', 'Bern', 'Oslo', 'Riga']) {
        const report = await readReport(at(site))
        assertNoFaults(report)
        assert.equal(report.evaluation?.metrics?.shift, 30)
        assert.deepEqual((await readMembership(at(site)))?.document, signed)
      }
      const record = at('Riga/record.json')
      await medoid('verify', record, '--roster', rosterIn(record)).succeeds()
    },
  )

  test(
    `${name}: a founder without --data finds its run before and after it has signed`,
    client.options,
    async () => {
      const { medoid, at, up, trainer, hold, release, answers } = await openSites(client)
      await writeFile(at('s.yaml'), 'n: 2\nf: 0\ntraining: { steps: 3 }\n')
      const found = () => medoid('up', '--swarm', 's.yaml', ...trainer(10), '--no-baseline')
      await Promise.all([hold('no-model'), hold('no-end')])

      const first = found()
      const invitation = await Promise.race([
        first.invitation(),
        first.says(/has statistics/).then(() => undefined),
      ])
      assert.ok(invitation, 'the script has got statistics before any member has joined')
      const joiner = up('Bern', 30, ...invitation, '--no-baseline')
      await waitForStatus(at('Bern'), ({ doing }) => doing === "waiting for the founder's model")
      await killAll([first])
      await release('no-model')

      const second = found()
      await waitForStatus(at('Bern'), ({ step }) => step >= 1)
      await killAll([second])
      await release('no-end')
      await found().succeeds()
      await joiner.succeeds()
      assert.deepEqual(await answers(), ['30'])
    },
  )
}

/** Runs a swarm of two into its second round, and kills the founder. */
async function loseFounder() {
  const sites = await openSites(clients.JavaScript)
  const { at, up, hold, release } = sites
  await writeFile(at('s.yaml'), 'n: 2\nf: 0\ntraining: { steps: 3 }\n')
  await hold('no-end')
  const founder = up('Rome', 10, '--swarm', 's.yaml')
  const invitation = await founder.invitation()
  const joiner = up('Bern', 30, ...invitation, '--no-baseline')
  await waitForStatus(at('Bern'), ({ step }) => step >= 1)
  await killAll([founder])
  await release('no-end')
  return { ...sites, joiner, invitation, stored: (await readMembership(at('Rome'))) ?? assert.fail() }
}

test('a founder that has lost its documents gets the signed model back, and signs no other', async () => {
  const { at, up, joiner, invitation, stored } = await loseFounder()
  for (const name of ['swarm.json', 'first-model.bin', 'medoid-statistics.json']) await rm(at(`Rome/${name}`))

  const address = /\/ip4\/127\.0\.0\.1\/tcp\/\d+/.exec(invitation.join(' '))?.[0] ?? assert.fail()
  await up('Rome', 10, '--swarm', 's.yaml', '--listen', address, '--no-baseline').succeeds()
  await joiner.succeeds()
  assert.deepEqual((await readMembership(at('Rome')))?.document, stored.document)
})

test('a member stops if more than f others have another signed model', async () => {
  const { at, up, joiner, stored } = await loseFounder()
  const description = stored.document.description.replace(
    /"firstModel":"\w+"/,
    `"firstModel":"${'0'.repeat(64)}"`,
  )
  const document = await signDocument(await openKey(at('Rome'), silentLog), description)
  await writeMembership(at('Rome'), { ...stored, document })
  // A joiner that returns compares again.
  await killAll([joiner])

  const [founder, returned] = [up('Rome', 10), up('Bern', 30)]
  const first = await Promise.race([founder, returned].map((member) => member.ended().then(() => member)))
  assert.match(first.errors, /DAEMON_OTHER_SIGNED_MODEL/)
  await killAll([founder, returned])
})
