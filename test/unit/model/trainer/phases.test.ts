/** A script's results and local tensors in every phase, and the form `with medoid.join(model) as swarm`. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { checkAlone } from '../../../../src/cli/doctor/trainer.ts'
import { askScriptSizes } from '../../../../src/cli/swarm/script-sizes.ts'
import { scriptFacts } from '../../../../src/daemon/learner/script-facts.ts'
import type { ScriptPhase } from '../../../../src/model/trainer/messages.ts'
import { startTrainer, type Trainer } from '../../../../src/model/trainer/trainer.ts'
import { TrainerScript } from '../../../../src/model/trainer/trainer-script.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { withPython } from './line-trainer.ts'

const swarm = newSwarm(['training.steps=3', 'agreement.protocol=local-steps:local=1'])
const { signal } = new AbortController()

const preamble = `
import atexit, json, os, sys, medoid
model = {"w": [0.0], "head": [0.0], "count": 0}
measure = lambda: {"loss": model["w"][0], "samples": 1}
def save(value=model, path=os.path.abspath("saved")):
    with open(path, "a") as file:
        print(json.dumps(value), file=file)
def train():
    model["w"][0] += 1
    model["head"][0] += 0.1
    model["count"] += 1
    swarm.send()
`

async function script(t: TestContext, body: string, prefix = '') {
  const { path: state, remove } = await makeTemporaryDirectory('medoid-test-')
  t.after(remove)
  await writeFile(join(state, 'train.py'), preamble + body)
  const command = `cd '${state}' && ${prefix} python3 train.py`
  const facts = (phase: ScriptPhase) => ({
    ...scriptFacts(swarm, { member: 1, name: 'north', dataset: undefined }, phase),
    state,
  })
  return {
    state,
    command,
    async saved() {
      const text = existsSync(join(state, 'saved')) ? await readFile(join(state, 'saved'), 'utf8') : ''
      return text.split('\n').flatMap((line) => (line ? [JSON.parse(line)] : []))
    },
    async inSwarm(steps: number[], swarms = ['first']) {
      const run = { ...facts('swarm'), steps: Math.max(swarm.settings.training.steps, ...steps) }
      const options = { command, run, swarms: async () => swarms }
      const trainer = await startTrainer({ ...options, log: silentLog, pauseMs: 1 })
      t.after(() => trainer.abort())
      for (const step of steps) await trainer.descend({ step }, () => false)
      return trainer
    },
    async alone() {
      const options = { command, run: facts('alone'), swarms: async () => ['first'] }
      const lone = await TrainerScript.start({ ...options, timeoutMs: undefined, onOutput() {}, signal })
      try {
        const model = await lone.readFirstModel()
        for (const step of [1, 2, 3])
          await lone.train(model, { step, round: step, last: step === 3 }, ({ read }) => read(model))
        return (await lone.evaluate(model)).metrics.loss
      } finally {
        await lone.abort('TEST: a reason')
      }
    },
  }
}

const warningsOf = (trainer: Trainer) => trainer.warnings.all.map(({ message }) => message).join('\n')
const hasVoted = (trainer: Trainer) => Promise.race([trainer.wantsToEnd, 'no']).then((vote) => vote !== 'no')

const block = (inRound2: string) => `
try:
    with medoid.join(model, measure, validate=lambda: measure()) as swarm:
        while swarm.receive():
            train()
            if swarm.round == 2:
                ${inRound2}
except OSError:
    pass
finally:
    save(model["w"][0])
`

test('a break in the block is a vote, and the one start gets the final model', withPython, async (t) => {
  const { inSwarm, saved } = await script(t, block('break'))
  const trainer = await inSwarm([1, 2, 3])
  await trainer.load(Float32Array.of(7, 0, 0))
  assert.deepEqual([await trainer.finish(), warningsOf(trainer)], [undefined, ''])
  assert.deepEqual([await hasVoted(trainer), trainer.validates, await saved()], [true, true, [7]])
})

test('a vote is heard although the next request finds the script gone', withPython, async (t) => {
  const { command, state } = await script(
    t,
    `atexit.register(lambda: (os.closerange(3, 99), save(), os._exit(0)))
swarm = medoid.join(model)
while swarm.receive():
    train()
    if swarm.round == 1: break
while not os.path.exists("go"): pass`,
  )
  let isLeaving = false
  // This runs right before each request, and keeps medoid from reading meanwhile.
  const swarms = async () => {
    if (isLeaving) writeFileSync(join(state, 'go'), '')
    while (isLeaving && !existsSync(join(state, 'saved')));
    return []
  }
  const leaver = await TrainerScript.start({ command, swarms, timeoutMs: undefined, onOutput() {}, signal })
  t.after(() => leaver.stop())
  const train = (step: number) => leaver.train(new Float32Array(3), { step, round: step }, async () => {})
  await train(1)
  isLeaving = true
  await assert.rejects(train(2), { code: 'MODEL_TRAINER_LEFT' })
})

test('an exception that leaves the block is no vote, also if it is caught', withPython, async (t) => {
  for (const fault of ['raise OSError', 'sys.exit()']) {
    const trainer = await (await script(t, block(fault))).inSwarm([1, 2, 3])
    assert.deepEqual([await hasVoted(trainer), (await trainer.evaluate()).loss], [false, 3])
  }
})

test('no script saves in a run alone', withPython, async (t) => {
  const joined = 'swarm = medoid.join(model, measure)\natexit.register(save)\n'
  for (const [body, expected] of [
    [block('pass'), 3],
    [block('break'), 2],
    [block('raise OSError'), 'MODEL_TRAINER_EXITED'],
    [`${joined}for _ in range(swarm.steps): swarm.receive(); train()\nsave()`, 3],
    [`${joined}while swarm.receive(): 1 / 0`, 'MODEL_TRAINER_EXITED'],
  ] as const) {
    const { alone, saved } = await script(t, body)
    assert.deepEqual([await alone().catch(({ code }) => code), await saved()], [expected, []], body)
  }
})

test('the folder of a run alone goes although medoid is killed', async (t) => {
  const module = new URL('../../../../src/util/temporary-directory.ts', import.meta.url)
  const program = `const { path } = await (await import('${module}')).makeConfidentialDirectory('medoid-test-')
process.stdout.write(path, () => process.kill(process.pid, 'SIGKILL'))`
  const { stdout, signal } = spawnSync(process.execPath, ['--input-type=module', '-e', program])
  assert.deepEqual([signal, stdout.includes('medoid-test-')], ['SIGKILL', true])
  while (existsSync(stdout)) await setTimeout(50, undefined, { signal: t.signal })
})

test('a script that runs on after a break asks for no run alone, also later', withPython, async (t) => {
  const body =
    'swarm = medoid.join(model, measure, validate=lambda: 0)\nwhile swarm.receive(): train(); break'
  const { inSwarm } = await script(t, body)
  for (const steps of [[1, 2], []]) {
    const trainer = await inSwarm(steps)
    await trainer.finish()
    assert.equal(trainer.validates, false)
    assert.match(warningsOf(trainer), /MODEL_TRAINER_UNGUARDED/)
  }
})

test('check and doctor give a script its phase and all variables, and no end', withPython, async (t) => {
  const { command, saved } = await script(
    t,
    `save([medoid.phase, os.environ["MEDOID_MEMBERS"]])
swarm = medoid.join(model, measure)
save("joined"); swarm.receive(); train(); save("trained")`,
  )
  await assert.rejects(
    askScriptSizes(newSwarm(['privacy.epsilon=3']), { command, dataset: undefined, signal, warn() {} }),
    /adds no noise/,
  )
  await checkAlone({ trainer: command }, { say() {}, signal })
  // Without a swarm, doctor guesses no partition.
  assert.deepEqual(await saved(), [['check', `${swarm.settings.n}`], ['doctor', '1'], 'joined'])
})

test('a script whose wrapper drops the environment is ended, with the cause', withPython, async (t) => {
  const dropped = await script(t, block('pass'), 'env -u MEDOID_SOCKET')
  await assert.rejects(dropped.inSwarm([]), { code: 'MODEL_TRAINER_NO_SOCKET' })
  const unseen = await script(t, 'medoid.join(model)', 'MEDOID_SOCKET=none')
  await assert.rejects(unseen.inSwarm([]), /must run on medoid's machine/)
})

test(
  'a script that is refused for its old PyTorch ends with that code and the remedy',
  withPython,
  async (t) => {
    const lines = [
      'import sys, types',
      'from medoid._versions import PRIVACY, require_pytorch',
      'sys.modules["torch"] = types.SimpleNamespace(__version__="2.1.2")',
      'require_pytorch(PRIVACY)',
    ]
    const old = await script(t, lines.join('\n'))
    await assert.rejects(old.inSwarm([]), {
      code: 'MODEL_TRAINER_OLD_PYTORCH',
      message: /needs PyTorch 2\.2 or later, and this is 2\.1\.2\. Upgrade PyTorch\.$/,
    })
  },
)

const withHead = `
with medoid.join(model, measure, local=["head", "count"]) as swarm:
    while swarm.receive():
        if swarm.round == 99:
            model["head"][0] = float("nan")
        train()
save([model["head"][0], repr(model["count"])])
`

test('local tensors outlive kills, NaN, runs alone, the end and further rounds', withPython, async (t) => {
  const { inSwarm, alone, saved } = await script(t, withHead)
  await (await inSwarm([1, 2, 99])).abort()
  await alone()
  for (const [steps, swarms] of [
    [[], ['first']],
    [[], ['second', 'first']],
    [[3], ['third', 'second']],
  ] as const) {
    const trainer = await inSwarm([...steps], [...swarms])
    assert.deepEqual([await trainer.finish(), warningsOf(trainer)], [undefined, ''])
  }
  assert.deepEqual((await saved()).flat(), [0.2, '2', 0.2, '2', 0.2 + 0.1, '3'])
})

test('missing, foreign and damaged local tensors are named, and set aside', withPython, async (t) => {
  const { inSwarm, saved, state } = await script(t, withHead)
  const path = join(state, 'local.safetensors')
  for (const id of ['first', 'other', 'other']) {
    const trainer = await inSwarm([2], [id])
    await trainer.finish()
    assert.match(warningsOf(trainer), /no values of this swarm for the local tensors head, count/)
    assert.deepEqual((await saved()).at(-1), [0.1, '1'])
    if (id === 'other') await writeFile(path, (await readFile(path)).subarray(0, -8))
  }
  assert.equal((await readdir(state)).filter((name) => /^local-\w{8}\.safetensors$/.test(name)).length, 2)
})

test("a script's own local.safetensors stays, and the local tensors are kept too", withPython, async (t) => {
  const { inSwarm, saved, state } = await script(t, withHead)
  const own = ['local.safetensors', 'local.safetensors.tmp'].map((name) => join(state, name))
  for (const path of own) await writeFile(path, 'mine')
  for (const step of [1, 2]) await (await inSwarm([step])).finish()
  for (const path of own) assert.equal(await readFile(path, 'utf8'), 'mine')
  assert.deepEqual((await saved()).at(-1), [0.2, '2'])
})

test('neither the block nor a script with MEDOID_WATCH=0 is inspected', withPython, async (t) => {
  const spies = `
import ast, dis, gc, linecache
used = set()
def spy(module, name):
    real = getattr(module, name)
    setattr(module, name, lambda *given: used.add(name) or real(*given))
for name in ("addaudithook", "settrace", "_getframe"): spy(sys, name)
spy(ast, "parse"), spy(linecache, "getlines"), spy(dis, "get_instructions"), spy(gc, "get_objects")
atexit.register(lambda: save(sorted(used)))
`
  const plain = 'swarm = medoid.join(model)\ndef main():\n    while swarm.receive(): train()\nmain()'
  for (const [body, prefix, expected] of [
    [plain, '', ['_getframe', 'addaudithook', 'get_instructions']],
    [plain, 'MEDOID_WATCH=0', []],
    ['with medoid.join(model) as swarm:\n    while swarm.receive(): train(); break', '', []],
  ] as const) {
    const { inSwarm, saved } = await script(t, spies + body, prefix)
    await (await inSwarm([1, 2])).finish()
    assert.deepEqual(await saved(), [expected])
  }
})
