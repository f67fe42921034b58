/** Adversary scripts and rules in their own files, which a scenario names by path. */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { selectRuns } from '../../../src/lab/report/runs.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario } from '../../../src/lab/scenarios/scenario.ts'
import { readScenarioFile } from '../../../src/lab/sweeps/scenario-file.ts'
import { readRuleFile, readScriptFile } from '../../../src/settings/script-file.ts'

let directory = ''
before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'medoid-script-'))
  await mkdir(join(directory, 'scripts'))
})
after(() => rm(directory, { recursive: true }))

/** Multiplies each vector of the protocol by -10 times the number of attackers. */
const opposite = `
export const script = async ({ attackers, intents }) => {
  for await (const { attacker, tag, payload } of intents()) {
    const lie = new Float32Array(payload.slice().buffer).map((x) => -10 * attackers.length * x)
    await attacker.publish(tag, new Uint8Array(lie.buffer))
  }
}`

async function written(name: string, text: string): Promise<string> {
  const path = join(directory, name)
  await writeFile(path, text)
  return path
}

const scenario = (attack: string) => `
name: a script
n: 5
f: 0
byzantine: 2
attack: ${attack}
task: { data: quadratic, dimension: 3, apart: 0 }
training: { steps: 4, momentum: 0, learningRate: { rate: 0.1 } }
agreement: { rule: average, modelRule: average }
outsideProof: true
`

test('a YAML scenario names a script by its relative path, and the script controls the attackers', async () => {
  await written('scripts/opposite.mjs', opposite)
  const path = await written('paths.yaml', scenario('[none, ./scripts/opposite.mjs]'))
  const { scenario: read } = await readScenarioFile(path)
  assert.deepEqual(
    read.arms.map(({ label }) => label),
    ['none', 'opposite'],
  )
  const [honest, attacked] = await Promise.all(
    read.arms.map(async ({ settings }) => (await runArm(settings)).final?.loss ?? Number.NaN),
  )
  assert.ok(
    honest !== undefined && attacked !== undefined && attacked > 100 * honest,
    `${honest} ${attacked}`,
  )
})

test('single arms can name scripts too', async () => {
  await written('scripts/opposite.mjs', opposite)
  const path = await written('arms.yaml', 'name: arms\narms: [{ attack: scripts/opposite.mjs }, { f: 1 }]')
  const { scenario: read } = await readScenarioFile(path)
  assert.deepEqual(
    read.arms.map(({ settings }) => (typeof settings.attack === 'string' ? settings.attack : 'a script')),
    ['a script', 'none'],
  )
})

test('the digest of a run depends on the content of the script', async () => {
  const path = await written('digest.yaml', scenario('./scripts/changing.mjs'))
  const digests: string[] = []
  for (const text of [opposite, `${opposite}\n// changed`]) {
    await written('scripts/changing.mjs', text)
    const file = await readScenarioFile(path)
    digests.push(...selectRuns(file.scenario, file.source).map(({ digest }) => digest))
  }
  assert.equal(new Set(digests).size, 2)
})

test('missing files, files that do not load and files without a script are rejected by name', async () => {
  const refused = (path: string, code: string, message: RegExp) =>
    assert.rejects(readScriptFile(path), (error: Error & { code?: string }) => {
      assert.equal(error.code, code)
      assert.match(error.message, message)
      return true
    })
  await refused(join(directory, 'absent.ts'), 'ATTACK_SCRIPT_UNREADABLE', /absent\.ts.*ENOENT/)
  const broken = await written('broken.mjs', 'throw new Error("not today")')
  await refused(broken, 'ATTACK_SCRIPT_UNREADABLE', /broken\.mjs: not today/)
  const none = await written('none.mjs', 'export const script = 7')
  await refused(none, 'ATTACK_NO_SCRIPT', /none\.mjs exports no adversary\. Add "export const script/)
})

/** The mean of all vectors except the one farthest from zero. */
const rule = `
export const rule = (vectors, f) => {
  const length = (vector) => Math.hypot(...vector)
  const kept = vectors.toSorted((a, b) => length(a) - length(b)).slice(0, vectors.length - f)
  return kept[0].map((_, k) => kept.reduce((sum, vector) => sum + vector[k], 0) / kept.length)
}`

test('a YAML scenario or one of its arms names a rule by path, and members use it', async () => {
  await written('scripts/shortest.mjs', rule)
  const text = `${scenario('ipm')}arms:
  - { agreement: { rule: average, modelRule: average } }
  - { f: 2, agreement: { rule: [./scripts/shortest.mjs], modelRule: scripts/shortest.mjs } }`
  const { scenario: read, source } = await readScenarioFile(await written('rules.yaml', text))
  assert.ok(source.includes('Math.hypot'))
  const [averaged, shortest] = await Promise.all(
    read.arms.map(async ({ settings }) => (await runArm(settings)).final?.loss ?? Number.NaN),
  )
  assert.ok(
    averaged !== undefined && shortest !== undefined && averaged > 10 * shortest,
    `${averaged} ${shortest}`,
  )
})

test('a file must export a function or the result of ownRule, and others are rejected by name', async () => {
  const vectors = [Float32Array.of(1), Float32Array.of(2), Float32Array.of(9)]
  const plain = await readRuleFile(await written('shortest.mjs', rule))
  assert.equal(plain.rule.text, 'shortest')
  assert.deepEqual(plain.rule.aggregate(vectors, 1), Float32Array.of(1.5))
  const library = new URL('../../../src/gar/own-rule.ts', import.meta.url).href
  const made = `import { ownRule } from '${library}'
    export default ownRule({ name: 'first', aggregate: ([first]) => first })`
  assert.deepEqual((await readRuleFile(await written('made.mjs', made))).rule.text, 'first')
  await assert.rejects(readRuleFile(join(directory, 'absent.ts')), { code: 'GAR_FILE_UNREADABLE' })
  await assert.rejects(readRuleFile('nnm>./rule.ts'), {
    code: 'GAR_FILE_UNREADABLE',
    message: /ownRule.*after: 'nnm'/,
  })
  const none = await written('no-rule.mjs', 'export const rule = 7')
  await assert.rejects(readRuleFile(none), { code: 'GAR_FILE_WITHOUT_RULE' })
})

test('a TypeScript scenario may not name a path, and the error says what to write instead', () => {
  assert.throws(
    () => defineScenario({ defaults: 'plain', name: 'a path', attack: './script.ts' }),
    /attack is "\.\/script\.ts" and must be imported in TypeScript: attack: ownAttack\(.* or ownAdversary\(name, script\)/,
  )
  assert.throws(
    () => defineScenario({ defaults: 'plain', name: 'a path', agreement: { rule: './rule.ts' } }),
    /agreement\.rule is "\.\/rule\.ts" and must be imported in TypeScript: rule: ownRule/,
  )
})
