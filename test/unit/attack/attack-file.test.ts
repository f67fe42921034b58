/** Users' attacks from files, on the default protocol. */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { ownAttack } from '../../../src/attack/own-attack.ts'
import { type Attack, parseAttack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { readScriptFile } from '../../../src/settings/script-file.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid attacks '))
after(() => rm(directory, { recursive: true }))

async function load(name: string, source: string): Promise<Attack> {
  await writeFile(join(directory, name), source)
  return (await readScriptFile(join(directory, name))).attack
}

function run(attack: Attack, options: Partial<SimulatedSwarmOptions> = {}) {
  return runSimulatedSwarm({
    seed: 1,
    n: 4,
    f: 0,
    steps: 4,
    protocol: parseProtocol('local-steps:local=1'),
    rule: parseRule('average'),
    modelRule: parseRule('median'),
    learner: (position) =>
      quadraticLearner({ center: Float32Array.of(1, position), schedule: { kind: 'constant', rate: 0.2 } }),
    attacks: new Map([[3, attack]]),
    ...options,
  })
}

const forgingScriptOf = (forge: string, more = '') => `
import { forgingScript } from '${new URL('../../../src/attack/forging-script.ts', import.meta.url)}'
export const script = forgingScript({ forge: () => ${forge}, rushMs: 500, aggregateOf: () => (all) => all[0], ${more} })`

const reverse = '({ own }) => own.map((x) => -2 * x)'
const reversingScript = `export const script = async ({ intents }) => {
  for await (const { attacker, tag, payload, follow } of intents())
    if (tag.kind !== 'value') await follow()
    else await attacker.publish(tag, new Uint8Array(new Float32Array(payload.buffer).map((x) => -2 * x).buffer))
}`

for (const [name, source, honestSeen] of [
  ['forging.mjs', forgingScriptOf(reverse), 12],
  ['updates.mjs', forgingScriptOf(reverse, "pattern: { kind: 'update' }"), 12],
  ['decoded.mjs', `export const decoded = true\n${reversingScript}`, 0],
] as const)
  test(`the script ${name} gives the models of the same built-in attack`, async () => {
    const { models, attackers } = await run(await load(name, source))
    assert.deepEqual(models, (await run(parseAttack('reverse:scale=2'))).models)
    assert.partialDeepStrictEqual(attackers, [{ member: 3, updates: 4, forged: 4, withheld: 0, honestSeen }])
  })

test('an attack that forges only the closing agreement, never starts or sees nothing gets a warning', async () => {
  const warningsOf = async (attack: Attack) => `${(await run(attack)).attackers?.[0]?.warnings}`
  assert.match(
    await warningsOf(await load('idle.mjs', reversingScript)),
    /^ATTACK_DID_NOTHING: idle .* its 4 /,
  )
  assert.match(await warningsOf(parseAttack('ipm:from=5')), /^ATTACK_DID_NOTHING/)
  assert.match(await warningsOf(parseAttack('ipm:rush=0')), /^ATTACK_BLIND/)
  assert.equal(await warningsOf(parseAttack('ipm:from=4')), '')
})

for (const protocol of ['local-steps', 'learn', 'aggregathor', 'rpel:pulls=3', 'two-server'])
  test(`under ${protocol}, each run and attacker gets fresh state from a factory`, async () => {
    const attack = await load(
      'sleeper.ts',
      `export const attack = () => {
        const rounds = new Set<number>()
        return ({ own, round, model }) => (rounds.add(round).size > 3 ? model.map((x) => x + 1) : own)
      }`,
    )
    const options = {
      n: 5,
      protocol: parseProtocol(protocol),
      attacks: new Map([3, 4].map((at) => [at, attack])),
    }
    for (const { attackers = [] } of [await run(attack, options), await run(attack, options)])
      assert.deepEqual(
        attackers.map(({ forged, updates }) => `${forged} of ${updates}`),
        ['1 of 4', '1 of 4'],
      )
  })

test("an attack sees the round, the phase and the honest members' model", async () => {
  const seen: unknown[] = []
  const expected: unknown[] = [[1, 4, 3, 0, 0]]
  const attack = ownAttack({
    name: 'watching',
    create:
      () =>
      ({ round, rounds, phase, model, honest, own }) => {
        if (phase === 'gradient') seen.push([round, rounds, honest.length, ...model])
        return model.map((_, k) => -2 * Number(own[k]))
      },
  })
  await run(attack, {
    onStep(position, { step, parameters = [] }) {
      if (position === 0 && step < 4) expected.push([step + 1, 4, 3, ...parameters])
    },
  })
  assert.deepEqual(seen, expected)
})

for (const [name, source, message] of [
  ['throws.ts', 'export const attack = () => (view) =>\n  view.absent.length', /failed: .* \(throws\.ts:2\)/],
  ['factory.ts', '\n\nexport const attack = () => { throw new Error("no") }', /no \(factory\.ts:3\)/],
  ['plain.ts', 'export const attack = ({ own }) => own', /must be a factory/],
  ['short.ts', 'export const attack = () => () => new Float32Array(1)', /of 2 values, not 1/],
  ['script.ts', forgingScriptOf('(view) => view.absent.length'), /\(script\.ts:3\)/],
] as const)
  test(`the error in ${name} ends the run with a message`, async () => {
    for (const protocol of ['local-steps', 'learn'].map((text) => parseProtocol(text)))
      await assert.rejects(run(await load(name, source), { protocol }), {
        code: 'ATTACK_SCRIPT_FAILED',
        message,
      })
  })

test('a syntax error names its line', async () => {
  await assert.rejects(load('syntax.ts', '\nexport const attack = = 1'), { message: /\(syntax\.ts:2\)/ })
})

test('a factory in a file takes the parameters of all attacks, and a script refuses them', async () => {
  await load('scheduled.ts', `export const attack = () => ${reverse}`)
  const { attack } = await readScriptFile(join(directory, 'scheduled.ts:from=2,until=3'))
  assert.partialDeepStrictEqual((await run(attack)).attackers, [
    { attack: 'scheduled:from=2,until=3', forged: 2 },
  ])
  await load('unscheduled.ts', reversingScript)
  await assert.rejects(readScriptFile(join(directory, 'unscheduled.ts:from=2')), {
    code: 'ATTACK_BAD_PARAMETER',
  })
})

test("a user's attack that returns NaN gets a warning, and its recipients name that fault", async () => {
  const attack = await load('nan.ts', 'export const attack = () => ({ own }) => own.map(() => {})')
  const options = { f: 1, rule: parseRule('median') }
  const { attackers, blames } = await run(attack, options)
  assert.match(`${attackers?.[0]?.warnings}`, /^ATTACK_NOT_FINITE: nan .* in 4 of 4 rounds/)
  assert.deepEqual([...new Set(JSON.stringify(blames).match(/CODEC_\w+/g))], ['CODEC_NOT_FINITE'])
  assert.equal(`${(await run(parseAttack('nan'), options)).attackers?.[0]?.warnings}`, '')
})

test('in a CommonJS package, the error names a remedy that works', async () => {
  await mkdir(join(directory, 'common'))
  await writeFile(join(directory, 'common/package.json'), '{ "type": "commonjs" }')
  const source = `export const attack = () => ${reverse}`
  await assert.rejects(load('common/a.ts', `import 'node:os'\n${source}`), /\.mts.*"type": "module"/)
  await assert.rejects(load('common/b.js', source), /\.mjs.*"type": "module"/)
  await load('common/a.mts', source)
})
