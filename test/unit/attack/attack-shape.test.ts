/** Attacks of the wrong shape, as JavaScript without a type check can pass them. */
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { forgingScript } from '../../../src/attack/forging-script.ts'
import { ownAdversary, ownAttack } from '../../../src/attack/own-attack.ts'
import { type Attack, parseAttack } from '../../../src/attack/parse-attack.ts'
import type { Script } from '../../../src/attack/script.ts'
import type { AttackView, VectorAttack } from '../../../src/attack/vector-attack.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { readScriptFile } from '../../../src/settings/script-file.ts'

const forge: VectorAttack = ({ own }) => own.map((x) => -10 * x)
const factory = () => forge
const script: Script = async ({ intents }) => {
  for await (const { follow } of intents()) await follow()
}
const returningArray = ({ own }: AttackView) => [...own]

const asScript = (value: unknown) => ownAdversary('mine', value as never)
const asForge = (value: unknown) => ownAttack('mine', value as never)
const asFactory = (value: unknown) => ownAttack({ name: 'mine', create: value as never })

function run(attack: Attack, protocol = 'learn') {
  const [arm] = defineScenario({
    defaults: 'plain',
    name: 'shapes',
    n: 5,
    f: 1,
    attack,
    task: { data: 'quadratic', dimension: 3 },
    training: { steps: 3 },
    agreement: { protocol, rule: 'mda' },
    outsideProof: true,
  }).arms
  assert.ok(arm)
  return runArm(arm.settings)
}

async function warningsOf(attack: Attack, protocol?: string): Promise<string> {
  const { outcome, attackers = [] } = await run(attack, protocol)
  assert.equal(outcome, 'done')
  return attackers.flatMap(({ warnings }) => warnings).join('\n')
}

for (const [mistake, attack, message] of [
  ['a factory as a script', asScript(factory), /returned a function.*ownAttack\(\{ name, create \}\)/],
  ['a forging function as a script', asScript(forge), /ownAttack\(name, forge\)/],
  ['a script that returns a vector', asScript(() => new Float32Array(3)), /must send its messages/],
  ['a factory as a forging function', asForge(factory), /returned a function.*\{ name, create \}/],
  ['a script as a forging function', asForge(script), /ownAdversary\(name, script\)/],
  ['a script as a factory', asFactory(script), /must be a factory.*ownAdversary/],
  ['a missing return', asForge(() => {}), /returned nothing/],
  ['a plain array', asForge(returningArray), /of type Array/],
  ['a promise of float64 values', asForge(async () => new Float64Array(3)), /of type Float64Array/],
] as const)
  test(`${mistake} ends the run with advice`, async () => {
    for (const protocol of ['learn', 'local-steps', 'draco:code=cyclic'])
      await assert.rejects(run(attack, protocol), { code: 'ATTACK_SCRIPT_FAILED', message }, protocol)
  })

test('forgingScript refuses a result that is no vector', async () => {
  const aggregateOf = () => () => new Float32Array(3)
  const attack = asScript(forgingScript({ forge: () => returningArray as never, rushMs: 500, aggregateOf }))
  for (const protocol of ['learn', 'local-steps'])
    await assert.rejects(run(attack, protocol), /of type Array/)
})

test('a file whose default export is a factory is told which export to use', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-shape-'))
  t.after(() => rm(directory, { recursive: true }))
  const path = join(directory, 'reverse.mjs')
  await writeFile(path, 'export default () => ({ own }) => own.map((x) => -x)')
  await assert.rejects(run((await readScriptFile(path)).attack), /export "attack"/)
})

test('a value that is no function is refused before the run', () => {
  for (const define of [asScript, asForge, asFactory])
    for (const value of [undefined, './reverse.mjs', { attack: factory }])
      assert.throws(() => define(value), { code: 'ATTACK_NOT_A_FUNCTION' })
  assert.throws(() => ownAttack(factory as never), { code: 'ATTACK_NOT_A_FUNCTION' })
})

test('a silent script runs like the attack silent, but with a warning', async () => {
  const [mine, builtIn] = [asScript(async () => {}), parseAttack('silent')]
  assert.deepEqual((await run(mine)).final, (await run(builtIn)).final)
  for (const protocol of ['learn', 'local-steps', 'aggregathor']) {
    assert.match(await warningsOf(mine, protocol), /^ATTACK_SENT_NOTHING: mine sent none of its 3 /)
    assert.equal(await warningsOf(builtIn, protocol), '')
  }
})

test('a script that falls silent later gets no warning', async () => {
  const crashing: Script = async ({ intents }) => {
    for await (const { tag, follow } of intents()) if (tag.step < 2) await follow()
  }
  assert.equal(await warningsOf(asScript(crashing)), '')
})

test('a forging function may send a vector of the wrong length, with a warning', async () => {
  const short = asForge(() => new Float32Array(2))
  for (const protocol of ['learn', 'local-steps', 'draco:code=cyclic'])
    assert.match(await warningsOf(short, protocol), /ATTACK_WRONG_LENGTH: .* 2 values instead of 3/, protocol)
  assert.equal(await warningsOf(asForge(forge)), '')
})
