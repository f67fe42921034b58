import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { wrapLearner } from '../../../../src/model/learner.ts'
import { pythonFolder } from '../../../../src/model/trainer/script-environment.ts'
import { ScriptProcess } from '../../../../src/model/trainer/script-process.ts'
import { ScriptSupervisor } from '../../../../src/model/trainer/script-supervisor.ts'
import { startTrainer, type TrainerOptions } from '../../../../src/model/trainer/trainer.ts'
import { digestPass } from '../../../../src/protocols/local-steps/updates/update-passes.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { createLog, silentLog } from '../../../../src/util/log.ts'
import { contentOf } from '../../../../src/util/stored-data.ts'
import { bytesOf, isFrozen } from '../../../../src/util/typed-array.ts'
import { scratchFor } from '../../../harness/scratch.ts'
import { lineTrainer, nodeTrainer, normalisedTrainer, withPython } from './line-trainer.ts'

const folder = await mkdtemp(join(tmpdir(), 'medoid-test-'))
after(() => rm(folder, { recursive: true }))

/** Starts a trainer and collects its log as JSON. */
async function open(command: string, more: Partial<TrainerOptions> = {}) {
  const lines: string[] = []
  const log = createLog({ level: 'debug', format: 'json', write: (line) => lines.push(line) })
  const trainer = await startTrainer({ command, log, pauseMs: 1, ...more })
  return {
    trainer,
    codes: () => lines.flatMap((line) => JSON.parse(line).code ?? []),
    log: () => lines.join('\n'),
  }
}

const near = (found: Float32Array, expected: readonly number[]) =>
  assert.ok(
    found.length === expected.length && expected.every((x, i) => Math.abs(x - (found[i] ?? 0)) < 1e-5),
    `${found} is not ${expected}`,
  )

test(
  'the gradient is the model before training minus the model after it, from Python and from Node',
  withPython,
  async () => {
    for (const command of [lineTrainer(0), nodeTrainer(0)]) {
      const { trainer, log } = await open(command)
      assert.deepEqual(
        trainer.layout.map(({ name, shape }) => [name, shape]),
        [
          ['slope', [1]],
          ['offset', [1]],
        ],
      )
      // Two steps of gradient descent from (0, 0): the mean of x^2 is 0.625.
      const gradient = await trainer.gradient({ step: 1 })
      near(gradient, [-(0.9375 + 0.9375 * 0.6875), 0.75])
      await trainer.apply(gradient)
      near(await trainer.parameters(), [0.9375 + 0.9375 * 0.6875, -0.75])
      await trainer.load(Float32Array.of(3, -1))
      near(await trainer.gradient({ step: 2 }), [0, 0])
      assert.deepEqual(await trainer.evaluate(), {
        loss: 0,
        accuracy: Number.NaN,
        samples: 4,
        fromScript: { source: 'evaluation', metrics: {} },
      })
      await trainer.close()
      if (command.startsWith('python3')) assert.match(log(), /trainer: final 3.0 -1.0/)
    }
  },
)

test('a step in place gives the bits of gradient and apply, and a late one changes nothing', async () => {
  const { trainer } = await open(nodeTrainer(0))
  const start = Float32Array.of(0.1, 0.7)
  await trainer.load(start)
  const gradient = await trainer.gradient({ step: 1 })
  await trainer.apply(gradient)
  const trained = await trainer.parameters()

  await trainer.load(start)
  assert.equal(await trainer.descend({ step: 1 }, () => false), undefined)
  assert.deepEqual(await trainer.parameters(), trained)

  await trainer.load(start)
  assert.deepEqual(await trainer.descend({ step: 1 }, () => true), gradient)
  assert.deepEqual(await trainer.parameters(), start)

  // A model that is loaded during the training stays, and the gradient is still that of the old model.
  const other = Float32Array.of(5, 5)
  const overtaken = trainer.descend({ step: 1 }, () => false)
  await setImmediate()
  await trainer.load(other)
  assert.deepEqual(await overtaken, gradient)
  assert.deepEqual(await trainer.parameters(), other)
  await trainer.close()
})

test('released gradients and lent models change no result, also of a training that outlasts its step', async () => {
  const run = async (reuses: boolean) => {
    const { trainer } = await open(nodeTrainer(0))
    const seen: number[][] = []
    const gradients = new Set<Float32Array>()
    const finishStep = async (direction: Float32Array) => {
      await trainer.apply(direction)
      const model = await trainer.parameters()
      await trainer.load(model, { isLent: reuses })
      seen.push([...model])
    }
    for (let step = 1; step <= 8; step++) {
      const training = trainer.gradient({ step })
      if (step % 4 === 0) {
        await setImmediate()
        await finishStep(Float32Array.of(0.25, 0.5))
      }
      const gradient = await training
      gradients.add(gradient)
      await finishStep(gradient.map((x, k) => (k === 0 ? x : x / 2)))
      seen.push([...gradient])
      if (reuses) trainer.releaseGradient(gradient)
    }
    await trainer.close()
    return { seen, vectors: gradients.size }
  }
  const [reusing, plain] = [await run(true), await run(false)]
  assert.deepEqual(reusing.seen, plain.seen)
  assert.ok(reusing.vectors < plain.vectors && plain.vectors === 8, `${reusing.vectors}, ${plain.vectors}`)
})

test('a step in place whose script returns NaN is repeated from the same model', async () => {
  const models = []
  for (const command of [nodeTrainer(0), nodeTrainer(0, join(folder, 'in place'), 'not finite')]) {
    const { trainer, codes } = await open(command)
    for (const step of [1, 2, 3]) await trainer.descend({ step }, () => false)
    assert.equal(codes().length, models.length)
    models.push(await trainer.parameters())
    await trainer.close()
  }
  assert.deepEqual(models[1], models[0])
})

test('another thread reads the trained model in the shared memory, with the buffers last', async (t) => {
  const scratch = scratchFor(t)
  const { trainer } = await open(normalisedTrainer({ change: 30, variance: 5 }))
  const lent = Float32Array.of(1, 2, 3)
  await trainer.load(lent, { isLent: true })
  assert.equal(await trainer.readInPlace(async (model) => model), lent)
  await trainer.descend({ step: 1 }, () => false)
  const digest = await trainer.readInPlace((model) => {
    assert.ok('place' in model)
    return scratch.run(digestPass, { bytes: contentOf(model) })
  })
  assert.equal(digest, toHex(sha256(bytesOf(Float32Array.of(31, 1, 5)))))

  // The next training starts from that model, and a stopped script does not take the result with it.
  await trainer.descend({ step: 2 }, () => false)
  await trainer.abort()
  assert.deepEqual(await trainer.parameters(), Float32Array.of(61, 0, 5))
  assert.deepEqual(lent, Float32Array.of(1, 2, 3))
  assert.ok(!isFrozen(lent))
})

test('a lent model is frozen if a late training still needs it, and no lent model is changed', async () => {
  const { trainer } = await open(normalisedTrainer({ change: 30, variance: 5 }))
  const [first, second] = [Float32Array.of(1, 2, 3), Float32Array.of(100, 200, 5)]
  await trainer.load(first, { isLent: true })
  const late = trainer.descend({ step: 1 }, () => false)
  await setImmediate()
  await trainer.load(second, { isLent: true })
  assert.deepEqual([isFrozen(first), isFrozen(second)], [true, false])
  await trainer.apply((await late) ?? assert.fail())
  assert.deepEqual(await trainer.parameters(), Float32Array.of(130, 199, 7))
  assert.deepEqual([first, second], [Float32Array.of(1, 2, 3), Float32Array.of(100, 200, 5)])
  await trainer.close()
})

test('a request that waits behind a training does not overwrite its result', async () => {
  const { trainer } = await open(normalisedTrainer({ change: 30, variance: 5 }))
  await trainer.descend({ step: 1 }, () => false)
  await trainer.load(Float32Array.of(1, 2, 3))
  const calls = [trainer.descend({ step: 2 }, () => false), trainer.descend({ step: 3 }, () => false)]
  const [, second] = await Promise.all(calls)
  assert.deepEqual(second, Float32Array.of(-30, 1, -2))
  assert.deepEqual(await trainer.parameters(), Float32Array.of(31, 1, 5))
  await trainer.close()
})

const faults = {
  die: 'MODEL_TRAINER_EXITED',
  throw: 'MODEL_TRAINER_EXITED',
  exit: 'MODEL_TRAINER_EXITED',
  hang: 'MODEL_TRAINER_TOO_SLOW',
  'no json': 'MODEL_TRAINER_BAD_MESSAGE',
  'wrong message': 'MODEL_TRAINER_BAD_MESSAGE',
  'short memory': 'MODEL_TRAINER_BAD_MESSAGE',
  'not finite': 'MODEL_TRAINER_NOT_FINITE',
}

for (const [fault, code] of Object.entries(faults))
  test(`a script that fails once (${fault}) causes ${code}, starts again, and trains the same model`, async () => {
    const command = nodeTrainer(0, join(folder, fault), fault)
    const { trainer, codes } = await open(command, fault === 'hang' ? { timeoutMs: 2000 } : {})
    await trainer.load(Float32Array.of(3, 0))
    for (const step of [1, 2, 3]) near(await trainer.gradient({ step }), [0, 0.75])
    assert.equal(codes()[0], code)
    if (fault !== 'hang') assert.equal(codes().length, 1)
    await trainer.close()
  })

test('by default a training of two hours is no failure, but a script that hangs is restarted', async (t) => {
  const { trainer, codes } = await open(nodeTrainer(0, join(folder, 'long'), 'hang'))
  for (const step of [1, 2]) await trainer.gradient({ step })
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const pending = trainer.gradient({ step: 3 })
  await setImmediate()
  t.mock.timers.tick(2.5 * 3_600_000)
  assert.deepEqual([codes(), trainer.health()], [[], 'sound'])
  t.mock.timers.tick(3_600_000)
  assert.equal(trainer.health(), 'restarting')
  t.mock.timers.reset()
  await pending
  assert.deepEqual([codes(), trainer.health()], [['MODEL_TRAINER_TOO_SLOW'], 'sound'])
  await trainer.close()
})

/** A Python script that adds 1 in each round. It runs `inLoop` after its second round, and `last` at its end. */
async function counter(inLoop: string, last = 'main()') {
  const path = join(await mkdtemp(join(folder, 'counter')), 'train.py')
  const text = `
import sys, medoid
model = {"w": [0.0]}
swarm = medoid.join(model, lambda: {"loss": model["w"][0], "samples": 1})
def receive():
    return swarm.receive()
def main():
    while receive():
        model["w"][0] += 1
        swarm.send()
        if swarm.round == 2:
            ${inLoop}
    print("final", model["w"][0])
${last}`
  await writeFile(path, text)
  return `python3 ${path}`
}

test(
  'a break is a vote, and the script starts again for the evaluation and the end',
  withPython,
  async () => {
    for (const [steps, last] of [
      [[1, 2, 3], 'main()'],
      [[1, 2], 'sys.exit(main())'],
    ] as const) {
      const { trainer, codes, log } = await open(await counter('break', last))
      for (const step of steps) near(await trainer.gradient({ step }), [step < 3 ? -1 : 0])
      await trainer.load(Float32Array.of(7))
      await trainer.endRounds()
      assert.equal((await trainer.evaluate()).loss, 7)
      assert.equal(await Promise.race([wrapLearner(trainer, {}).wantsToEnd, 'not yet']), undefined)
      assert.deepEqual([trainer.health(), await trainer.finish(), codes()], ['left', undefined, []])
      assert.deepEqual(log().match(/final \d/g), ['final 1', 'final 7'])
    }
  },
)

test(
  'a script that leaves after its answer has trained that round, and not the next',
  withPython,
  async (t) => {
    const { trainer } = await open(await counter('break'))
    t.after(() => trainer.abort())
    for (const step of [1, 2]) await trainer.gradient({ step })
    await trainer.wantsToEnd
    assert.equal(trainer.health(), 'sound')
    await trainer.gradient({ step: 3 })
    assert.equal(trainer.health(), 'left')
  },
)

test('a script that exits just before it is told the end is started for it', withPython, async () => {
  const supervisor = new ScriptSupervisor({ command: await counter('break'), log: silentLog })
  const script = await supervisor.start()
  const training = script.train(Float32Array.of(0), { step: 2, round: 2 }, async () => {})
  const error = await supervisor.end(async (idle) => {
    await Promise.all([training, supervisor.wantsToEnd])
    return idle.end(Float32Array.of(7), false)
  }, true)
  assert.deepEqual([error, supervisor.warnings.all], [undefined, []])
})

test("a script's last line is quoted without its credentials", async () => {
  const command = 'echo postgres://me:hunter22@db; exit 1'
  await assert.rejects(startTrainer({ command, log: silentLog }), /me:\*\*\*@db|\/\/\*\*\*@db/)
})

test('an evaluation that a restart has cost is made up for at the end', withPython, async () => {
  const { trainer } = await open(await counter('sys.exit()'))
  for (const step of [1, 2]) await trainer.gradient({ step })
  assert.equal((await trainer.evaluate()).samples, 0)
  await trainer.whenReady()
  const isDue = trainer.endRounds() !== undefined
  await trainer.close()
  assert.ok(isDue)
})

test(
  'a script that has left, and fails when started for the final model, gets warnings',
  withPython,
  async () => {
    const { trainer, codes } = await open(await counter('break', 'main(); assert swarm.round'))
    for (const step of [1, 2]) await trainer.gradient({ step })
    assert.deepEqual(
      [await trainer.finish(), codes()],
      [undefined, ['MODEL_TRAINER_BAD_END', 'MODEL_TRAINER_LEFT']],
    )
  },
)

test('an exit or an exception in the loop is no vote, also behind a wrapper', withPython, async () => {
  const caught = 'try: main()\nexcept OSError: pass'
  for (const [fault, last] of [
    ['sys.exit(0)'],
    ['raise OSError("disk")'],
    ['raise OSError', caught],
  ] as const) {
    const { trainer, codes } = await open(`${await counter(fault, last)}; echo finished`)
    for (const step of [1, 2, 3]) near(await trainer.gradient({ step }), [-1])
    assert.equal(await Promise.race([trainer.wantsToEnd, 'no vote']), 'no vote')
    assert.deepEqual([await trainer.finish(), codes()], [undefined, ['MODEL_TRAINER_EXITED']])
  }
})

test('a caught error is no vote and a break is one, in loops of many shapes', withPython, () => {
  const options = { env: { ...process.env, PYTHONPATH: pythonFolder }, encoding: 'utf8' } as const
  assert.match(
    execFileSync('python3', ['-B', join(import.meta.dirname, 'farewells.py')], options),
    /^\d+ loops\n$/,
  )
})

test('an exception after the final model is an error, also behind a wrapper', withPython, async () => {
  const { trainer } = await open(`${await counter('pass', 'main(); open("/no/file")')}; echo finished`)
  assert.match(`${await trainer.finish()}`, /MODEL_TRAINER_BAD_END.*FileNotFoundError/)
})

test('a script that is slow or has failed at the end gets the final model, and no more training', async (t) => {
  for (const fault of ['hang', 'die']) {
    const command = `${nodeTrainer(0, join(folder, `last ${fault}`), fault)} && echo saved`
    const { trainer, log } = await open(command, { pauseMs: 2 ** 30 })
    for (const step of [1, 2]) await trainer.gradient({ step })
    if (fault === 'hang') t.mock.timers.enable({ apis: ['setTimeout'] })
    const pending = trainer.gradient({ step: 3 })
    await setImmediate()
    const finished = trainer.finish()
    if (fault === 'hang') {
      // A training may take three hours.
      t.mock.timers.tick(3 * 3_600_000)
      t.mock.timers.reset()
    }
    assert.equal(await finished, undefined)
    near(await pending, [0, 0])
    assert.match(log(), /trainer: saved/)
    assert.match(`${trainer.warnings.all.map(({ message }) => message)}`, /MODEL_TRAINER_LOST_ROUND.*round 3/)
  }
})

test('the end is an error if the script cannot be started for it, or fails with the final model', async () => {
  const marker = join(folder, 'never again')
  const { trainer } = await open(`[ ! -e '${marker}' ] && ${nodeTrainer(0, marker)}`)
  for (const step of [1, 2]) await trainer.gradient({ step })
  const pending = trainer.gradient({ step: 3 })
  await setImmediate()
  assert.match(`${await trainer.finish()}`, /MODEL_TRAINER_NO_FINAL_MODEL.*MODEL_TRAINER_EXITED/)
  await pending
  const failing = await open(`${normalisedTrainer()}; exit 4`)
  assert.equal((await failing.trainer.finish())?.code, 'MODEL_TRAINER_BAD_END')
})

test('a signal at the end leaves a script the time to save', async () => {
  const stop = new AbortController()
  const log = { ...silentLog, info: (line: string) => void (line === 'trainer: saving' && stop.abort()) }
  const command = `${normalisedTrainer()} && echo saving && sleep 0.3`
  const { trainer } = await open(command, { log, signal: stop.signal })
  assert.deepEqual([await trainer.finish(), stop.signal.aborted], [undefined, true])
})

test('a restarted script with other tensors is refused, and started again', async () => {
  const { trainer, codes } = await open(nodeTrainer(0, join(folder, 'rename'), 'rename'))
  await trainer.load(Float32Array.of(3, 0))
  for (const step of [1, 2, 3]) near(await trainer.gradient({ step }), [0, 0.75])
  assert.deepEqual(codes(), ['MODEL_TRAINER_EXITED', 'MODEL_TRAINER_OTHER_MODEL'])
  await trainer.close()
})

test('a command that cannot start is an error at once, with its last line', async () => {
  await assert.rejects(startTrainer({ command: 'echo no such model. >&2; exit 3', log: silentLog }), {
    code: 'MODEL_TRAINER_EXITED',
    message: /exit code 3.*no such model\. To see/,
  })
})

test('closing a trainer ends a call that waits for a broken script', async () => {
  const { trainer } = await open(nodeTrainer(0, join(folder, 'closed'), 'hang'))
  for (const step of [1, 2]) await trainer.gradient({ step })
  const pending = assert.rejects(trainer.gradient({ step: 3 }), { code: 'MODEL_CLOSED' })
  await trainer.close()
  await pending
  assert.deepEqual(
    trainer.warnings.all.map(({ code }) => code),
    ['MODEL_TRAINER_NO_FINAL_MODEL'],
  )
  assert.doesNotMatch(`${trainer.warnings.all}`, /the end|complete/)
})

test('a script that is busy ends when medoid is killed', async (t) => {
  const path = join(folder, 'alive')
  const server = createServer().listen(path)
  t.after(() => server.close())
  const command = `'${process.execPath}' -e 'net.connect("${path}")'`
  const program = `
    import { startTrainer } from '${import.meta.resolve('../../../../src/model/trainer/trainer.ts')}'
    process.once('message', () => process.kill(process.pid, 'SIGKILL'))
    await startTrainer({ command: process.argv[1], log: console })`
  const medoid = spawn(process.execPath, ['--input-type=module', '-e', program, command], {
    env: { ...process.env, TMPDIR: folder },
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  const [socket] = await once(server, 'connection')
  medoid.send('die')
  await once(socket.resume(), 'close')
})

test('buffers are the last coordinates, by their mark or else by their name, unless the swarm is plain', async () => {
  const marked = ['a', 'norm.running_var', 'b'].map((name) => ({ name, shape: [1], buffer: name === 'a' }))
  const cases = [
    [{}, false, 'a b norm.running_var', [5, 0, 1], 1],
    [{ tensors: marked }, false, 'norm.running_var b a', [1, 0, 5], 1],
    [{ tensors: marked }, true, 'a norm.running_var b', [5, 1, 0], undefined],
  ] as const
  for (const [hello, isPlain, names, model, buffers] of cases) {
    const { trainer, log } = await open(normalisedTrainer({ hello, first: 5 }), { isPlain })
    assert.equal(trainer.layout.map(({ name }) => name).join(' '), names)
    assert.deepEqual([[...(await trainer.parameters())], trainer.script?.buffers], [model, buffers])
    await trainer.close()
    assert.match(log(), /end.* with variance 1"/)
    assert.equal(log().includes('state_dict'), isPlain)
  }
})

test("applying the script's own gradient gives the script's model, bit for bit", async () => {
  const { trainer } = await open(normalisedTrainer({ variance: 1e-9 }))
  await trainer.apply(await trainer.gradient({ step: 1 }))
  assert.deepEqual(await trainer.parameters(), Float32Array.of(0.1, -0.1 / 30, 1e-9))
  await trainer.gradient({ step: 2 })
  await trainer.apply(Float32Array.of(0, 0, -1))
  assert.deepEqual(await trainer.parameters(), Float32Array.of(0.1, -0.1 / 30, 1))
  await trainer.close()
})

test('a script that changes only its buffers, or reports NaN, gets one warning of each kind', async () => {
  const trained = { metrics: { loss: null, dice: 0.5 }, nanOutput: true }
  const { trainer, codes } = await open(normalisedTrainer({ change: 0, trained }))
  for (const step of [1, 2, 3]) await trainer.gradient({ step })
  assert.deepEqual(codes(), [
    'MODEL_TRAINER_UNCHANGED',
    'MODEL_TRAINER_NAN_OUTPUT',
    'MODEL_TRAINER_NAN_METRIC',
  ])
  assert.match(
    trainer.warnings.all[0]?.message ?? '',
    /in 3 of 3 rounds.*learning rate.*samples.*EarlyStopping.*LEARN has no evaluators/,
  )
  assert.deepEqual((await trainer.evaluate()).fromScript, {
    source: 'training',
    metrics: { dice: 0.5 },
    notFinite: ['loss'],
  })
  await trainer.close()
})

test('an AUC that is NaN points to the labels, and samples without a change are no skipped round', async () => {
  const trained = { samples: 9, metrics: { loss: 1, auc: null } }
  const { trainer } = await open(normalisedTrainer({ change: 0, trained }))
  await trainer.gradient({ step: 1 })
  await trainer.close()
  assert.match(trainer.warnings.all[1]?.message ?? '', /has no value if a class has no samples/)
  assert.equal(trainer.hasSkipped, false)
})

test('the warning of an unchanged model tells steps from rounds', async () => {
  const { trainer } = await open(normalisedTrainer({ change: 0 }))
  for (const step of [1, 2, 3, 4, 5, 6]) await trainer.gradient({ step, round: Math.ceil(step / 3) })
  assert.match(trainer.warnings.all[0]?.message ?? '', /in 6 of 6 steps, in 2 of 2 rounds/)
  await trainer.close()
})

test('a missing loss is not 0, and no reason for a warning', async () => {
  const { trainer, codes } = await open(normalisedTrainer())
  await trainer.gradient({ step: 1 })
  assert.deepEqual([(await trainer.evaluate()).loss, codes()], [Number.NaN, []])
  await trainer.close()
})

test('an aborted script gets the reason if it understands that, and never the end', async () => {
  for (const aborts of [true, false]) {
    const { trainer, log } = await open(normalisedTrainer({ hello: { aborts } }))
    await trainer.abort('refused')
    await trainer.close()
    assert.equal(/abort.*refused/.test(log()), aborts)
    assert.doesNotMatch(log(), /\\"end\\"/)
  }
})

const run = {
  ...{ member: 2, name: 'north', members: 4, steps: 9, local: 1, state: '/state', dataset: '/scans' },
  ...{ phase: 'swarm' as const, frozen: [], shares: undefined },
} as const

test('a script learns its run and round, and starts again only if its number changes', async () => {
  const { trainer, log, codes } = await open(normalisedTrainer(), { run })
  await trainer.setMember(2)
  await trainer.setMember(3)
  await trainer.gradient({ step: 40, round: 4 })
  await trainer.close()
  const lines = log().replaceAll('\\"', '')
  const starts = lines.matchAll(
    /MEDOID_MEMBER:(\d),MEDOID_NAME:north,MEDOID_STATE:\/state,MEDOID_DATASET:\/scans/g,
  )
  assert.deepEqual([Array.from(starts, ([, member]) => member), codes()], [['2', '3'], []])
  assert.match(lines, /kind:train,step:40,round:4,steps:9,member:3,name:north} as 3/)
})

test("the error of a crash names the script's exception, not the summary of torchrun", async () => {
  const lines = ['[rank1]: ValueError: no such file', 'torch.errors.ChildFailedError:', '=====']
  const command = `printf '%s\\n' '${lines.join("' '")}'; exit 1`
  await assert.rejects(startTrainer({ command, log: silentLog }), { message: /ValueError: no such file/ })
})

test('a script that fails under its real number is an error at once', async () => {
  const { trainer } = await open(`[ $MEDOID_MEMBER = 2 ] && ${normalisedTrainer()}`, { run })
  await assert.rejects(trainer.setMember(3), { code: 'MODEL_TRAINER_EXITED' })
  await trainer.close()
})

test("the package's warnings, and a failure after the end, are kept for the report", async () => {
  const { trainer } = await open(`echo '3% medoid: warning: Look.'; ${normalisedTrainer()}; exit 4`)
  await trainer.close()
  const [ofPackage, ofEnd] = trainer.warnings.all.map(({ message }) => message)
  assert.equal(ofPackage, 'MODEL_TRAINER_WARNING: The trainer warns: Look.')
  assert.match(ofEnd ?? '', /^MODEL_TRAINER_BAD_END.*exit code 4/)
})

test(
  'a script connects although the temporary folder has too long a path for a socket',
  withPython,
  async (t) => {
    const before = tmpdir()
    process.env.TMPDIR = join(folder, 'x'.repeat(120))
    t.after(() => Object.assign(process.env, { TMPDIR: before }))
    await mkdir(tmpdir())
    const { trainer } = await open(lineTrainer(0))
    assert.equal(trainer.dimension, 2)
    await trainer.close()
  },
)

test('an aborted script has at least 5 s to exit', async (t) => {
  const { trainer } = await open(normalisedTrainer({}))
  const { mock } = t.mock.method(ScriptProcess.prototype, 'waitForExit')
  await trainer.abort('refused')
  await trainer.close()
  assert.ok(Number(mock.calls[0]?.arguments[0]) >= 5000)
})
