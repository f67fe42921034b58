/** A script meets a swarm file that was not written for scripts. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { check } from '../../../src/commands/swarm/check.ts'
import { type InitFlags, init } from '../../../src/commands/swarm/init.ts'
import { simulateSwarm } from '../../../src/lab.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { dryUp } from '../../unit/commands/swarm/dry-up.ts'
import { temporaryDirectory } from './daemons.ts'

const script = `import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const statistics = { moving_mean: new Float32Array(1), moving_variance: Float32Array.of(1) }
const swarm = await medoid.join({ kernel: new Float32Array(1), ...(process.argv[2] === 'norm' && statistics) })
while (await swarm.receive()) await swarm.send({ samples: 10 })`

const rule = 'agreement.rule: normalise>nnm>mda>clamp'
const round = 'agreement.measuringRound: true'
const readme = { learn: 'mda', brief: true, set: ['task.split=dirichlet'] } as const
const unclamped = { ...readme, set: [...readme.set, 'agreement.rule=normalise>nnm>mda'] }

type Model = 'norm' | 'plain'

async function prepare(flags: Partial<InitFlags>, model: Model) {
  const directory = await temporaryDirectory()
  const [file, data] = [join(directory, 'swarm.yaml'), join(directory, 'founder')]
  await init({ file, data, set: [], ...flags }, () => {})
  await writeFile(join(directory, 'train.mjs'), script)
  const trainer = [process.execPath, join(directory, 'train.mjs'), model].map(quoteWord).join(' ')
  return { directory, file, data, trainer }
}

/** Returns the settings that each warning asks for. */
function remediesIn(lines: readonly string[]): string[][] {
  const warnings = lines.filter((line) => line.includes('SWARM_MISSING_DEFENCES'))
  return warnings.map((line) => /init --script .* or set (.*)\./.exec(line)?.[1]?.split(' and ') ?? [])
}

const founders: [string, Partial<InitFlags>, Model, expected: string[]][] = [
  ["the README's file", readme, 'norm', [round]],
  ['a file without the clamp', unclamped, 'norm', [rule, round]],
  ['a file without the clamp, and no BatchNorm', unclamped, 'plain', [rule]],
  ['the default protocol', {}, 'norm', [round]],
  ['the default protocol, without BatchNorm', {}, 'plain', []],
  ['a file for scripts', { script: true }, 'norm', []],
  ['a file for scripts under LEARN', { script: true, learn: 'mda' }, 'norm', []],
  ['a declined round', { set: ['agreement.measuringRound=false'] }, 'norm', []],
  ['f = 0', { learn: 'mda', set: ['f=0'] }, 'norm', []],
]
for (const [name, flags, model, expected] of founders)
  test(`a founder is told what is missing, once: ${name}`, async () => {
    const { file, data, trainer } = await prepare(flags, model)

    const { warnings } = await dryUp({ swarm: file, data, trainer })

    assert.deepEqual(remediesIn(warnings.split('\n')), expected.length === 0 ? [] : [expected])
  })

test('check names what a script would lack, unless the user has chosen it or cannot have it', async () => {
  const cases: [Partial<InitFlags>, hasTrainer: boolean, expected: string[][]][] = [
    [readme, true, [[round]]],
    [readme, false, []],
    [{ learn: 'mda', set: ['agreement.rule=mda'] }, true, [[rule, round]]],
    [{ learn: 'median' }, true, [[round]]],
    [{ learn: 'mda', script: true, set: ['agreement.rule=mda'] }, true, []],
    [{ script: true, private: true }, false, []],
  ]
  for (const [flags, hasTrainer, expected] of cases) {
    const { file, trainer } = await prepare(flags, 'norm')
    const lines: string[] = []
    await check({ file, outsideProof: false, json: false, ...(hasTrainer && { trainer }) }, (line) =>
      lines.push(line),
    )
    assert.deepEqual(remediesIn(lines), expected, JSON.stringify(flags))
  }
})

test('a simulation warns once of the arms without defences, and names the dropped split', async () => {
  const { directory, file, trainer } = await prepare(unclamped, 'norm')
  const defended = { agreement: { rule: 'normalise>nnm>mda>clamp', measuringRound: true } }
  const fields = { trainer, training: { steps: 1 }, arms: [{}, defended] }

  const { notes } = await simulateSwarm(file, fields, { directory })

  assert.deepEqual(remediesIn(notes), [[rule, round]])
  assert.match(notes.join('\n'), /^warning: arm 1: SWARM_MISSING_DEFENCES/m)
  assert.match(notes.join('\n'), /swarm\.yaml: these settings have no effect, .*: task\.split/)
})
