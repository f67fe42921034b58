import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, test } from 'node:test'
import { type CheckFlags, type CheckReport, check } from '../../../../src/cli/swarm/check.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { parseSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { exitCodeOf, exitCodes } from '../../../../src/util/terminal/exit-codes.ts'

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'medoid-check-'))
})
afterEach(() => rm(directory, { recursive: true }))

/** Returns the output and the exit code. */
async function checked(settings: object, flags: Partial<CheckFlags> = {}) {
  const file = join(directory, 'swarm.yaml')
  await writeFile(file, JSON.stringify(settings))
  const lines: string[] = []
  const run = check({ file, outsideProof: false, json: false, ...flags }, (line) => lines.push(line))
  const code = await run.then(() => exitCodes.ok, exitCodeOf)
  return { lines, text: lines.join('\n'), code }
}

const proven = { defaults: 'plain', n: 4, f: 1, synchrony: { late: 0 } }
const outside = { defaults: 'plain', n: 4, f: 1 }
const impossible = { n: 4, f: 2 }

test('the table has a row for each phase: rule, bound, required n, factor, rounds and standing', async () => {
  const { lines, code } = await checked(proven)
  assert.equal(code, exitCodes.ok)
  const rows = lines.map((line) => line.split(/ {2,}/))
  assert.ok(rows.some((row) => row.join() === 'phase,rule,bound,needed n,factor,rounds,standing'))
  assert.ok(rows.some((row) => row.join() === 'gradient,arc>caf,n >= 2f+1,3,-,1,runnable'))
  assert.ok(rows.some((row) => row.join() === 'model,trmean,n >= 3f+2u+1,4,0.500,1,proven'))
  assert.match(lines.at(-1) ?? '', /^proof .*n = 4, f = 1, u = 0: practical/)
})

test('the exit code tells whether medoid up would start: outside the proof only if the file accepts it, impossible settings never', async () => {
  assert.equal((await checked(outside)).code, exitCodes.refused)
  assert.equal((await checked(outside, { outsideProof: true })).code, exitCodes.ok)
  assert.equal((await checked(impossible, { outsideProof: true })).code, exitCodes.refused)
  assert.match((await checked(outside)).text, /AGREEMENT_OUTSIDE_PROOF: n = 4, f = 1, u = 1: .* = 6 members/)
  assert.match((await checked(impossible)).text, /^refused /m)
})

test('a swarm without checkpoints gets a warning', async () => {
  assert.match((await checked({ ...proven, saveEverySteps: 0 })).text, /^warning .* power cut/m)
  assert.doesNotMatch((await checked(proven)).text, /power cut/)
})

test('an invalid file is a usage error without output', async () => {
  const { lines, code } = await checked({ agreement: { rule: 'krumm' } })
  assert.deepEqual([lines, code], [[], exitCodes.usage])
})

test('--json prints the same content as one line of JSON', async () => {
  const { lines } = await checked(
    { ...proven, agreement: { profile: 'proven', rule: 'average' }, training: { steps: 9 } },
    { json: true },
  )
  assert.equal(lines.length, 1)
  const report = JSON.parse(lines[0] ?? '') as CheckReport
  assert.deepEqual([report.n, report.f, report.late, report.policy], [4, 1, 0, 'synchronous'])
  assert.equal(report.standing, 'impossible')
  const [gradient, model] = report.phases
  // Averaging tolerates no attacker, whatever the number of members.
  assert.deepEqual([gradient?.needed, gradient?.factor, gradient?.standing], [null, null, 'refused'])
  assert.deepEqual(
    [model?.factor, model?.of, model?.source],
    [0.5, 'coordinate range', 'src/agreement/PROOFS.md 2'],
  )
  // Gradients need ceil(log2 9) = 4 halvings at the last step. Models need (ln 2 + 0.5 ln 2) / ln 2 = 1.5, so 2
  // exchanges.
  assert.deepEqual(
    [gradient?.rounds, model?.rounds],
    [
      { first: 0, last: 4 },
      { first: 2, last: 2 },
    ],
  )
})

test('the file can select every variant of LEARN', async () => {
  const settings = (agreement: object, synchrony: object = { late: 0 }) => ({
    n: 4,
    f: 1,
    agreement,
    synchrony,
  })
  const cases: readonly [object, number, RegExp][] = [
    [settings({ profile: 'proven', rule: 'trmean' }), exitCodes.ok, /ceil\(log2 t\) times/],
    [settings({ profile: 'proven', halvings: 0 }), exitCodes.ok, /gradients are not agreed on/],
    [settings({ profile: 'proven', halvings: 3, rule: 'midpoint' }), exitCodes.ok, /gradients 3 times/],
    [settings({ profile: 'garfield' }), exitCodes.ok, /garfield/],
    [settings({ profile: 'single' }), exitCodes.refused, /AGREEMENT_NO_MODELS/],
    [settings({ rounds: 2 }), exitCodes.refused, /AGREEMENT_ROUNDS_BY_HAND/],
    [settings({ modelRounds: 2 }), exitCodes.refused, /AGREEMENT_ROUNDS_BY_HAND/],
    [settings({}, { policy: 'reliable' }), exitCodes.ok, /u = 0/],
  ]
  for (const [file, code, text] of cases) {
    const answer = await checked(file)
    assert.equal(answer.code, code, JSON.stringify(file))
    assert.match(answer.text, text)
  }
})

test('a swarm file that names a missing model is refused before anything is printed', async () => {
  const { lines, code } = await checked({ ...proven, model: 'none.onnx' })
  assert.deepEqual([lines, code === exitCodes.ok], [[], false])
})

test('a rule without the clamp is told of it, and a clamped one gets the proof of the rounds', async () => {
  const textFor = async (rule: string) =>
    (await checked({ ...proven, agreement: { protocol: 'local-steps', rule } })).text
  const [plain, clamped] = [await textFor('nnm>trmean'), await textFor('nnm>trmean>clamp')]
  assert.match(plain, /^note .*agreement\.rule: nnm>trmean>clamp /m)
  assert.doesNotMatch(plain, /provably stays/)
  assert.match(
    clamped,
    /^ +In every round, each coordinate of an honest model provably stays between honest/m,
  )
  assert.doesNotMatch(clamped, /^note .*clamp/m)
})

test('a swarm with FedAdam is told what traffic an attacker can cause', async () => {
  const textFor = async (optimiser: string) =>
    (await checked(newSwarm([`agreement.serverOptimiser=${optimiser}`]).settings)).text
  assert.match(await textFor('adam'), /^note .*three whole models/m)
  assert.doesNotMatch(await textFor('nesterov'), /FedAdam/)
})

test('the proof of a default swarm is a list of short sentences, and a script takes one local step', async () => {
  const { text } = await checked({ format: 'script-1', ...newSwarm([]).settings })
  const claims =
    text
      .slice(text.indexOf('\nproof '))
      .split(/\n(?=\S)/)[1]
      ?.split('\n') ?? []
  assert.ok(claims.length >= 5, text)
  for (const claim of claims) assert.ok(claim.endsWith('.') && claim.trim().split(/ +/).length < 35, claim)
  assert.match(text, /^protocol +local-steps:local=1,/m)
  assert.match(text, /^timing +u = 0 .*: every honest member must answer before the deadline$/m)
})

test('--settings prints a file of the same swarm, with all defaults', async () => {
  const { text } = await checked({ n: 7 }, { settings: true })
  assert.match(text, /^ {2}rule: lenient>clamp$/m)
  assert.deepEqual(parseSwarmFile(text).settings, parseSwarmFile('n: 7').settings)

  const { agreement } = JSON.parse(
    (await checked({ n: 7 }, { settings: true, json: true, trainer: 'true' })).text,
  )
  assert.equal(agreement.measuringRound, true)
})

test('under LEARN, it says what is not proven, and advises the clamp only where the proof allows it', async () => {
  const under = async (profile: string) =>
    (await checked({ ...proven, n: 5, agreement: { profile, rule: 'mda', modelRule: 'mda' } })).text
  assert.match(await under('practical'), /^note .*That they learn under attack is not proven$/m)
  assert.match(await under('practical'), /mda>clamp/)
  assert.doesNotMatch(await under('proven'), /clamp/)
})

test('a new swarm with MDA on models is refused, unless it asks for the algorithm of the paper', async () => {
  const swarm = (agreement: object, others = {}) => ({
    ...{ n: 5, f: 1, agreement: { protocol: 'learn', rule: 'mda', modelRule: 'mda', ...agreement } },
    ...others,
  })
  const refusal = /SWARM_MDA_ON_MODELS: .*forged model.*Leave out agreement\.modelRule/
  const file = join(directory, 'mda-on-models.yaml')
  await writeFile(file, JSON.stringify(swarm({})))
  await assert.rejects(
    check({ file, outsideProof: true, json: false }, () => {}),
    refusal,
  )

  const accepted = [
    swarm({ modelRule: 'trmean' }),
    swarm({}, { f: 0 }),
    swarm({ profile: 'single' }),
    swarm({ profile: 'proven' }),
    swarm({}, { defaults: 'plain' }),
  ]
  for (const settings of accepted)
    assert.equal((await checked(settings, { outsideProof: true })).code, exitCodes.ok)
})
