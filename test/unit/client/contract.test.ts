/** What a script may expect of either client, and what medoid expects of both. */

import assert from 'node:assert/strict'
import { exec, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { describe, type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { checkScriptModel } from '../../../src/daemon/learner/script-model.ts'
import { checkScriptFit } from '../../../src/daemon/start/script-fit.ts'
import { decodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { verifyTensorFile } from '../../../src/model/files/tensor-checksum.ts'
import { pythonFolder } from '../../../src/model/trainer/script-environment.ts'
import { startTrainer } from '../../../src/model/trainer/trainer.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { parseSwarmFile } from '../../../src/settings/swarm-file/swarm-file.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'
import { silentLog } from '../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { flipped } from '../../harness/stored-damage.ts'
import { withPython } from '../model/trainer/line-trainer.ts'
import { factCases, statisticsOfTable, table } from './input-cases.ts'
import { lossCases, toSixDigits } from './loss-cases.ts'
import { metricCases, publish } from './safeguards.ts'
import { quoted, type StartOptions, startScript } from './scripts.ts'

const here = import.meta.dirname
const python = { program: 'python3', extension: 'py' }
const typescript = { program: process.execPath, extension: 'mjs' }
type Client = typeof python

const commandOf = ({ program, extension }: Client, wishes: object) =>
  [program, join(here, `contract.${extension}`), JSON.stringify(wishes)].map(quoted).join(' ')

async function folderFor(t: TestContext): Promise<string> {
  const folder = await makeTemporaryDirectory('medoid-test-')
  t.after(folder.remove)
  return folder.path
}

/** medoid's vector has the parameters first: weight, head, and then the buffer. */
const model = [10, 20, 30, 40]
const keepsHead = { local: ['he*'] }
const withoutHead = [10, 20, 40]

function contract(client: Client): void {
  const start = (t: TestContext, wishes: object = {}, options?: StartOptions) =>
    startScript(t, commandOf(client, wishes), options)

  test('the script announces its tensors, trains and evaluates what it receives, and ends with the final model', async (t) => {
    const wishes = { validates: true, tables: ['weight'] }
    const { script, train, end, told, warnings } = await start(t, wishes, { run: { dataset: '/data' } })
    const { layout, script: parts, tables } = script.tensors
    assert.deepEqual(
      layout.map(({ name, shape }) => `${name} ${shape}`),
      ['weight 2', 'head 1', 'norm.running_var 1'],
    )
    assert.deepEqual([parts, tables], [{ buffers: 1, frozen: 'none' }, ['weight']])
    assert.deepEqual([script.evaluates, script.validates, script.trainsLocal], [true, true, false])
    assert.deepEqual(await script.readFirstModel(), Float32Array.of(1, 2, 0.1, 3))

    const { model: trained, report, gradients } = await train(model, 2, { probe: true })
    assert.deepEqual([[...trained], gradients], [[11, 21, 31, 41], {}])
    assert.deepEqual([report.samples, report.metrics], [8, { loss: 0.123456 }])
    for (const [kind, loss] of [
      ['evaluate', 0.25],
      ['validate', 0.75],
    ] as const) {
      const { samples, metrics } = await script.evaluate(Float32Array.from(model), kind)
      assert.deepEqual([samples, metrics], [5, { loss, first: 10 }])
    }
    assert.equal(await end([5, 6, 7, 8]), undefined)
    assert.deepEqual(told('member'), [[3, 'Zurich', 'swarm', '/data']])
    assert.deepEqual(told('round'), [[2, 6, 12, 30]])
    assert.deepEqual(told('final'), [[5, 6, 8, 7]])
    assert.equal(warnings(), '')
  })

  test('exact tensors lie between the parameters and the buffers', async (t) => {
    const { script, end, told } = await start(t, { exact: ['wei*'] })
    assert.deepEqual(script.tensors.script, {
      buffers: 3,
      frozen: 'none',
      exact: { values: 2, names: 'weight' },
    })
    await end([5, 6, 7, 8])
    assert.deepEqual(told('final'), [[6, 7, 8, 5]])
    await assert.rejects(start(t, { ...keepsHead, exact: ['head'] }), /matches no exchanged tensor/)
    await assert.rejects(start(t, { exact: ['head'] }, { isPlain: true }), /exact tensors need a swarm with/)
  })

  test('a medoid that would ignore exact tensors is refused', async (t) => {
    const path = join(await folderFor(t), 'socket')
    const server = createServer((socket) => socket.resume().write('{"kind": "welcome", "version": 1}\n'))
    await once(server.listen(path), 'listening')
    t.after(() => server.close())
    const env = { ...process.env, PYTHONPATH: pythonFolder, MEDOID_SOCKET: path }
    await assert.rejects(
      promisify(exec)(commandOf(client, { exact: ['head'] }), { env }),
      /would ignore .*exact.*Upgrade it/,
    )
  })

  test('lost zeros get one warning, and a site that follows its advice alone is refused', async (t) => {
    const trainerWith = async (exact: string[]) => {
      const command = commandOf(client, { prunes: true, tables: ['pruned'], exact })
      const trainer = await startTrainer({
        command,
        timeoutMs: undefined,
        log: silentLog,
        signal: new AbortController().signal,
      })
      t.after(() => trainer.abort())
      trainer.watchConstraints()
      await trainer.gradient({ step: 1 })
      await trainer.load(new Float32Array(trainer.dimension).fill(0.01))
      await trainer.finish()
      return trainer
    }
    const [plain, exact] = [await trainerWith([]), await trainerWith(['pruned'])]
    assert.deepEqual([plain.warnings.all.length, exact.warnings.all], [1, []])
    assert.match(`${plain.warnings.all}`, /lost the zeros of pruned.*\['pruned'\] in the argument exact/)
    const { settings } = parseSwarmFile(`{n: 4, f: 1, model: ${plain.dimension}}`)
    for (const [founder, joiner] of [
      [plain, exact],
      [exact, plain],
    ] as const) {
      const swarm = resolveSwarm({
        defaults: 'plain',
        ...settings,
        scriptModel: founder.script,
        firstModel: founder.firstModel,
      })
      checkScriptModel(swarm, founder)
      checkScriptFit(swarm, 'founder', founder)
      assert.equal(`${founder.warnings.all}`.includes('table pruned is exact'), founder === exact)
      assert.throws(() => checkScriptModel(swarm, joiner), /DAEMON_OTHER_EXACT_TENSORS.*\[pruned\]/)
    }
  })

  test('lists become metrics of classes, and an unusable metric gets one warning', async (t) => {
    const { train, end, warnings } = await start(t, { oddMetrics: true })
    await train(model)
    const { metrics, perClass } = (await train(model, 2)).report
    assert.deepEqual(metrics, { loss: 0.123456, auc: null, f1_0: 0.5, f1_1: 0.75, accuracy: 0.5 })
    assert.deepEqual(perClass, ['f1_0', 'f1_1'])
    await end(model)
    assert.match(warnings(), /^medoid: warning: The metric note is left out[^\n]*$/)
  })

  test('--min-count and local keep values at the site', async (t) => {
    const wishes = { ...keepsHead, metrics: metricCases.map(({ metrics }) => metrics) }
    const { script } = await start(t, wishes, { run: { state: await folderFor(t) } })
    assert.equal(script.tensors.dimension, withoutHead.length)
    for (const {
      name,
      published: [ofTen, ofTwenty],
    } of metricCases) {
      const report = await script.evaluate(Float32Array.from(withoutHead))
      const results = [undefined, 1, 10, 20].map((minCount) => publish(report, minCount))
      assert.deepEqual(
        results.map(({ published }) => published),
        [ofTen, 'all', ofTen, ofTwenty],
        name,
      )
      for (const { published, warnings } of results) {
        assert.equal(warnings.includes('withholds'), published !== 'all', name)
        assert.doesNotMatch(warnings, /lower/)
      }
    }
  })

  test('facts have the digests and sketches of the test vectors', async (t) => {
    const facts = { ...factCases.map(({ value }) => value), absent: null }
    const { script } = await start(t, { facts })
    const stated = Object.values(script.facts).map(({ digest, sketch }) => [digest, sketch])
    const expected = factCases.map(({ text, sketch }) => [toHex(sha256(text)), sketch])
    assert.equal(toSixDigits(stated), toSixDigits(expected))
  })

  test('the first start reports its own statistics and the second gets the common ones', async (t) => {
    await assert.rejects(start(t, table), { ownStatistics: statisticsOfTable })

    const statistics = join(await folderFor(t), 'common.json')
    const [mean, std] = [Array(4).fill(7), Array(4).fill(1e30)]
    await writeFile(statistics, JSON.stringify({ columns: table.columns, mean, std }))
    const second = await start(t, table, { statistics })
    await second.end(model)
    assert.deepEqual(second.told('statistics'), [[mean, std]])

    const reordered = { ...table, columns: table.columns.toReversed() }
    await assert.rejects(start(t, reordered, { statistics }), /The columns have changed/)
  })

  test('a wrong table is refused, and no message quotes its values', async (t) => {
    await assert.rejects(start(t, { features: [[1, 2], [3]] }), /one row for each sample/)
    await assert.rejects(start(t, { features: [[1, 2]], columns: ['age'] }), /a list of 2 names/)
    await assert.rejects(start(t, { features: [[1e39]] }), /column 0 has a value that is infinite/)
    await assert.rejects(start(t, { features: [['Ann']], columns: ['name'] }), /^(?!.*Ann).*column name has/s)
  })

  test("the balanced loss has weights and offsets, and gives a site's probabilities", async (t) => {
    const { end, told } = await start(t, { balances: lossCases })
    await end(model)
    assert.equal(
      toSixDigits(told('balanced')),
      toSixDigits(lossCases.map(({ weights, offsets, probabilities }) => [weights, offsets, probabilities])),
    )
  })

  test('the balanced loss refuses wrong counts, and a private script', async (t) => {
    const withCounts = (...counts: number[]) => start(t, { balances: [{ counts, logits: [[0, 0, 0]] }] })
    await assert.rejects(withCounts(5, -1, 2), /no list of two or more whole numbers/)
    await assert.rejects(withCounts(5, 2), /has 2 counts, but the logits have 3/)
    await assert.rejects(
      start(t, { balances: lossCases, privateRecords: 9 }),
      /private script cannot use medoid.balanced(?:_l|L)oss/,
    )
  })

  test('only a rehearsed script without the balanced loss reports its class frequencies', async (t) => {
    const labels = [...Array(300).fill(0), 1]
    const metrics = [{ samples: labels.length, labels, scores: labels }]
    const countsOf = async (wishes: object, options?: StartOptions) => {
      const { script } = await start(t, { metrics, ...wishes }, options)
      return (await script.evaluate(Float32Array.from(model))).labelCounts
    }
    const rehearsed = { environment: { MEDOID_REHEARSAL: '1' } }
    assert.deepEqual(await countsOf({}, rehearsed), [300, 1])
    assert.equal(await countsOf({ balances: lossCases }, rehearsed), undefined)
    assert.equal(await countsOf({}), undefined)
  })

  test('the script reads config and seed, and reports what it has not read', async (t) => {
    const run = { config: { lr: 0.125, typo: 1 }, seed: 9 }
    const [reading, ignoring] = [await start(t, { reads: true }, { run }), await start(t, {}, { run })]
    assert.deepEqual((await reading.train(model)).report.unread, ['config.typo'])
    assert.deepEqual((await ignoring.train(model)).report.unread, ['config.lr', 'config.typo', 'seed'])
    for (const { end } of [reading, ignoring]) await end(model)
    assert.deepEqual(reading.told('settings'), [[0.125, 7, 9]])
    assert.match(reading.warnings(), /^[^\n]*never read config\.typo\.[^\n]*$/)
    assert.match(ignoring.warnings(), /never read medoid\.seed/)
  })

  test("local tensors outlast a restart with all their bits, and another swarm's or damaged ones are set aside", async (t) => {
    const state = await folderFor(t)
    const roundAfterStart = async (swarms: string[]) => {
      const started = await start(t, keepsHead, { run: { state }, swarms: async () => swarms })
      assert.deepEqual([started.script.trainsLocal, started.script.tensors.dimension], [true, 3])
      await started.train(withoutHead, 2)
      await started.script.stop()
      return { head: started.told('round')[0]?.at(-1), warnings: started.warnings() }
    }
    assert.match(
      (await roundAfterStart(['first'])).warnings,
      /no values of this swarm for the local tensors head/,
    )
    assert.deepEqual(await roundAfterStart(['continued', 'first']), { head: 0.1 + 1, warnings: '' })
    assert.equal((await roundAfterStart(['other'])).head, 0.1)
    assert.match(`${(await readdir(state)).sort()}`, /^local-\w{8}\.safetensors,local\.safetensors$/)

    const path = join(state, 'local.safetensors')
    await writeFile(path, flipped(await readFile(path), -1))
    await assert.rejects(verifyTensorFile(path), { code: 'MODEL_FILE_DAMAGED' })
    const { head, warnings } = await roundAfterStart(['other'])
    assert.match(warnings, /local\.safetensors is damaged/)
    assert.deepEqual([head, (await readdir(state)).length], [0.1, 3])
    await verifyTensorFile(path)

    await writeFile(path, (await readFile(path)).subarray(0, 50))
    assert.match((await roundAfterStart(['other'])).warnings, /local\.safetensors is damaged/)
  })

  test('stable names leave the names that the script has chosen', async (t) => {
    const { layout } = (await start(t, { stableNames: true })).script.tensors
    assert.equal(layout.map(({ name }) => name).join(), 'weight,head,norm.running_var')
  })

  test('medoid learns whether weights stay at the site, so that it does not call the models equal', async (t) => {
    const run = { state: await folderFor(t) }
    assert.ok((await (await start(t, keepsHead, { run })).train(withoutHead)).report.keepsWeights)
    assert.ok(!(await (await start(t)).train(model)).report.keepsWeights)
  })

  test('a script does not train without local tensors that it cannot read', async (t) => {
    const state = await folderFor(t)
    await symlink('local.safetensors', join(state, 'local.safetensors'))
    const trained = start(t, keepsHead, { run: { state } }).then(({ train }) => train(withoutHead))
    await assert.rejects(trained, { code: 'MODEL_TRAINER_EXITED' })
  })

  test("a script's own local.safetensors stays", async (t) => {
    const state = await folderFor(t)
    await writeFile(join(state, 'local.safetensors'), 'mine')
    const { train } = await start(t, keepsHead, { run: { state } })
    await train(withoutHead)
    assert.equal(await readFile(join(state, 'local.safetensors'), 'utf8'), 'mine')
    const file = await readFile(join(state, 'medoid-local.safetensors'))
    assert.ok(file.subarray(8).toString().startsWith('{"__metadata__": {"swarm": "this-swarm"'))
    assert.deepEqual(decodeSafetensors(file).tensors, [
      { name: 'head', shape: [1], values: Float32Array.of(1.1) },
    ])
  })

  test('stop votes and trains on, and leave votes and waits for the final model', async (t) => {
    let votes = 0
    const { script, train, end, told } = await start(
      t,
      { stopsAt: 1, breaksAt: 2 },
      { onStop: () => votes++ },
    )
    assert.deepEqual([(await train(model)).report.left, votes], [undefined, 1])
    for (const round of [2, 3]) {
      const { model: returned, report } = await train(model, round)
      assert.deepEqual([[...returned], report.left, votes], [model, true, 2])
    }
    assert.equal((await script.evaluate(Float32Array.from(model))).samples, 5)
    assert.equal(await end([5, 6, 7, 8]), undefined)
    assert.deepEqual([told('round').length, told('final')], [2, [[5, 6, 8, 7]]])
  })

  test("an abort raises medoid's code, and the code after the loop does not run", async (t) => {
    const { script, told } = await start(t)
    // medoid kills an aborted script after a few seconds, which a busy machine can exceed.
    t.mock.timers.enable({ apis: ['setTimeout'] })
    await script.abort('DAEMON_OTHER_FIRST_MODEL: It differs.')
    assert.deepEqual([told('aborted'), told('final')], [[['DAEMON_OTHER_FIRST_MODEL']], []])
  })

  test('an exception is a failure and no vote, even if a wrapper hides the exit code', async (t) => {
    const onStop = () => assert.fail('the script has voted')
    const { train } = await startScript(t, `${commandOf(client, { failsAt: 1 })} >/dev/null 2>&1; true`, {
      onStop,
    })
    await assert.rejects(train(model), /MODEL_TRAINER_EXITED.*an exception.*TypeError: the data are gone/)
  })

  test('a successor takes over a partition, and no partition exceeds the number of members', async (t) => {
    for (const [member, shares, partition] of [
      [3, undefined, 3],
      [5, '1 5 3 4', 2],
      [4, '1 0 3 4', 4],
      [6, '1 2 3 4 5 6', 2],
    ] as const) {
      const { end, told } = await start(t, {}, { run: { member, shares } })
      await end(model)
      assert.deepEqual(told('partition'), [[partition, 4]])
    }
  })

  test('mistakes of the script end it with their remedy', async (t) => {
    await assert.rejects(start(t, { local: ['haed'] }), /No tensor matches .haed.\. The model has weight, /)
    await assert.rejects(start(t, { local: ['weight', 'head'] }), /nothing to train together/)
    await assert.rejects((await start(t, { skipsSendAt: 1 })).train(model), /calls receive twice/)
    await assert.rejects(startScript(t, `env -u MEDOID_SOCKET ${commandOf(client, {})}`), {
      code: 'MODEL_TRAINER_NO_SOCKET',
    })
  })

  test('outside the swarm, the script never gets past its last send, or past join in a check', async (t) => {
    const alone = await start(t, {}, { run: { phase: 'alone', state: await folderFor(t) } })
    await alone.train(model, 1)
    await alone.train(model, 2, { last: true })
    const check = await start(t, {}, { run: { phase: 'check', state: await folderFor(t) } })
    for (const { script } of [alone, check]) {
      assert.equal((await script.evaluate(Float32Array.from(model))).samples, 5)
      await script.stop()
    }
    assert.deepEqual([alone.told('round').length, alone.told('sent').length], [2, 1])
    assert.deepEqual([check.told('member').length, check.told('joined').length], [1, 0])
  })

  test('a change of the final model gets a warning', async (t) => {
    const { end, warnings } = await start(t, { changesFinal: true })
    assert.equal(await end(model), undefined)
    assert.match(warnings(), /replaces the swarm's model after the last round: it has changed weight\./)
  })

  test('in a study, code from outside the frozen copy is reported', async (t) => {
    const environment = { MEDOID_CODE: here }
    const imports = join(await folderFor(t), `helper.${client.extension}`)
    await writeFile(imports, '')
    const [frozen, mixed] = [
      await start(t, {}, { environment }),
      await start(t, { imports }, { environment }),
    ]
    assert.ok(!(await frozen.train(model)).report.unfrozen)
    assert.ok((await mixed.train(model)).report.unfrozen)
    await mixed.end(model)
    assert.match(mixed.warnings(), /The study has not frozen \S+helper\./)
  })

  test('without medoid, the script trains alone', () => {
    const env = { ...process.env, PYTHONPATH: pythonFolder, MEDOID_ROUNDS: '2' }
    const { stdout, stderr } = spawnSync(commandOf(client, {}), { shell: true, env, encoding: 'utf8' })
    assert.match(stdout, /^final \[3(\.0)?, ?4(\.0)?, ?5(\.0)?, ?2\.(1|0999)/m)
    assert.deepEqual(stderr.trim().replaceAll('medoid: ', '').split('\n'), [
      'This script runs alone, as a local baseline: 2 rounds (MEDOID_ROUNDS). To train in a swarm, start it with medoid up --trainer.',
      'round 0 of 2 evaluated, loss 0.25, first 1',
      'round 1 of 2 trained, loss 0.1235',
      'round 1 of 2 evaluated, loss 0.25, first 2',
      'round 2 of 2 trained, loss 0.1235',
      'round 2 of 2 evaluated, loss 0.25, first 3',
    ])
  })
}

describe('the Python client', withPython, () => contract(python))
describe('medoid/client', () => contract(typescript))

test('each client continues with the local tensors of the other', withPython, async (t) => {
  const state = await folderFor(t)
  const heads = []
  for (const client of [python, typescript, python]) {
    const { train, end, told } = await startScript(t, commandOf(client, keepsHead), { run: { state } })
    await train(withoutHead)
    await end(withoutHead)
    heads.push(told('round')[0]?.at(-1))
  }
  assert.deepEqual(heads, [0.1, 0.1 + 1, 0.1 + 1 + 1])
})

test('a generator under local keeps its tensors at the site', withPython, async (t) => {
  const command = commandOf(python, { ...keepsHead, generator: true })
  const { script } = await startScript(t, command, { run: { state: await folderFor(t) } })
  assert.equal(script.tensors.dimension, withoutHead.length)
})
