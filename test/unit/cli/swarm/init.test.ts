import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { check } from '../../../../src/cli/swarm/check.ts'
import { init } from '../../../../src/cli/swarm/init.ts'
import { initStudy } from '../../../../src/cli/swarm/init-study.ts'
import { key } from '../../../../src/cli/swarm/key.ts'
import { requireGuarantee } from '../../../../src/daemon/start/check-settings.ts'
import { readOrCreateIdentity } from '../../../../src/peer/identity.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { parseSwarmFile, readSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { exitCodeOf, exitCodes } from '../../../../src/util/terminal/exit-codes.ts'

let directory: string
before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'medoid-init-'))
})
after(() => rm(directory, { recursive: true }))

async function run(name: string, set: string[] = []): Promise<{ file: string; printed: string }> {
  const lines: string[] = []
  const file = join(directory, name)
  await init({ file, data: join(directory, 'founder'), set }, (line) => lines.push(line))
  return { file, printed: lines.join('\n') }
}

test('without options it writes the smallest swarm that tolerates an attacker, and says so', async () => {
  const { file, printed } = await run('plain.yaml')
  const { n, f, synchrony } = (await readSwarmFile(file)).settings
  assert.deepEqual({ n, f, late: synchrony.late }, { n: 4, f: 1, late: 0 })
  assert.match(
    printed,
    /^proof +n = 4, f = 1: honest models provably move closer at the end\. .* learn .* not proven$/m,
  )
  assert.match(printed, /^swarm id +[0-9a-f]{64}$/m)
  assert.match(printed, /^next +medoid up --swarm \S*plain\.yaml --data \S+$/m)
})

test('it says how often the models move closer, if the default protocol also agrees between rounds', async () => {
  for (const [every, when] of [
    [1, 'after every round'],
    [5, 'every 5 rounds, and at the end'],
  ]) {
    const { printed } = await run(`every-${every}.yaml`, [`agreement.protocol=local-steps:every=${every}`])
    assert.match(printed, new RegExp(`honest models provably move closer ${when}\\.`))
  }
})

test('settings are given by name at any depth, and parsed like in the file', async () => {
  const { file } = await run('set.yaml', [
    'n=7',
    'f=2',
    'training.learningRate.rate=0.05',
    'synchrony.late=f',
  ])
  const { n, f, training, synchrony } = (await readSwarmFile(file)).settings
  assert.deepEqual(
    { n, f, rate: training.learningRate.rate, late: synchrony.late },
    {
      n: 7,
      f: 2,
      rate: 0.05,
      late: 'f',
    },
  )
})

test('the same settings and key give the same swarm id', async () => {
  const idOf = ({ printed }: { printed: string }) => /swarm id +(\w+)/.exec(printed)?.[1]
  const [one, other, third] = [await run('a.yaml'), await run('b.yaml'), await run('c.yaml', ['seed=2'])]
  assert.equal(idOf(one), idOf(other))
  assert.notEqual(idOf(one), idOf(third))
})

test('a model file must exist beside the swarm file', async () => {
  const set = ['model=beside.onnx', 'task.data=own']
  await assert.rejects(run('model.yaml', set), { code: 'COMMAND_BAD_OPTION' })
  await writeFile(join(directory, 'beside.onnx'), '')
  await run('table.yaml', ['model=table', 'task.data=own', 'data.kind=table'])
  assert.match((await run('model.yaml', set)).printed, /^next .* --dataset PATH$/m)
})

test('outside the proof, the reason is not shortened', async () => {
  const { printed } = await run('late.yaml', ['synchrony.late=1'])
  assert.match(printed, /^no proof +.*n = 4, f = 1, u = 1: .* needs /m)
  assert.doesNotMatch(printed, /^proof /m)
})

test('with an optimiser for which nothing is proven, it says so', async () => {
  assert.doesNotMatch((await run('sgd.yaml')).printed, /^note/m)
  const { printed } = await run('adam.yaml', ['training.optimiser.kind=adam'])
  assert.match(printed, /^note +the proofs assume .* with adam, nothing is proven$/m)
})

test('every model gets robust local steps and a rate that fits the optimiser, unless the policy needs LEARN', async () => {
  const chosen = async (name: string, set: string[]) => {
    const { agreement, training } = (await readSwarmFile((await run(name, set)).file)).settings
    return [agreement.protocol, training.learningRate.rate]
  }
  assert.deepEqual(await chosen('resnet.yaml', ['model=resnet', 'task.data=own']), ['local-steps', 0.2])
  assert.deepEqual(await chosen('adamw.yaml', ['training.optimiser.kind=adamw']), ['local-steps', 0.001])
  assert.deepEqual(await chosen('reliable.yaml', ['synchrony.policy=reliable']), ['learn', 1])
})

test('existing files are not overwritten', async () => {
  const file = join(directory, 'mine.yaml')
  await writeFile(file, 'n: 5')
  await assert.rejects(run('mine.yaml'), { code: 'SWARM_FILE_EXISTS' })
  assert.equal(await readFile(file, 'utf8'), 'n: 5')
})

test('unknown settings and settings without a value are rejected before anything is written', async () => {
  await assert.rejects(run('no.yaml', ['speed=9']), { code: 'SWARM_UNKNOWN_FIELD' })
  for (const text of ['n', '=3', ''])
    await assert.rejects(run('no.yaml', [text]), { code: 'COMMAND_BAD_OPTION' })
  await assert.rejects(readFile(join(directory, 'no.yaml')), { code: 'ENOENT' })
})

test('names such as __proto__ cannot change anything but the settings', async () => {
  await assert.rejects(run('no.yaml', ['__proto__.polluted=3']))
  await assert.rejects(run('no.yaml', ['constructor.prototype.polluted=3']))
  assert.equal(Reflect.get({}, 'polluted'), undefined)
})

test('naming the default protocol, with or without parameters, keeps its defaults', async () => {
  const read = async (name: string, set: string[]) =>
    (await readSwarmFile((await run(name, set)).file)).settings
  const plain = await read('unnamed.yaml', [])
  for (const [i, protocol] of ['local-steps', 'local-steps:bits=8'].entries())
    assert.deepEqual(await read(`named-${i}.yaml`, [`agreement.protocol=${protocol}`]), {
      ...plain,
      agreement: { ...plain.agreement, protocol },
    })
})

test('it writes the clamp and no momentum for scripts, unless the user chooses a rule and a momentum', async () => {
  const read = async (name: string, set: string[]) => {
    const { agreement, training } = (await readSwarmFile((await run(name, set)).file)).settings
    return [agreement.rule, training.momentum, training.scriptMomentum]
  }
  assert.deepEqual(await read('clamped.yaml', []), ['lenient>clamp', 0.9, 0])
  const chosen = ['agreement.rule=arc>caf', 'training.momentum=0.5']
  assert.deepEqual(await read('chosen.yaml', chosen), ['arc>caf', 0.5, undefined])
})

test('own data get fill, classes of tables a weight prior, and new models of pictures standardised pixels', () => {
  const defaultsOf = (...set: string[]) => {
    const { agreement, training, data } = newSwarm(['task.data=own', ...set]).settings
    return [agreement.rule, training.weightPrior, data.normalise]
  }
  const table = ['model=table', 'data.kind=table']
  assert.deepEqual(defaultsOf(...table), ['lenient>clamp', 5, 'numbers'])
  assert.equal(defaultsOf(...table, 'data.predict=number')[1], undefined)
  assert.deepEqual(defaultsOf('model=resnet').slice(1), [undefined, 'all'])
  for (const own of ['model=scans.onnx', 'weights=first.safetensors'])
    assert.equal(defaultsOf(own)[2], 'numbers')
})

test('the file for a script has at most 40 lines, and differs from the long one only in what a script ignores', async () => {
  const sets = [
    [],
    ['n=7', 'f=2', 'synchrony.deadlineMs=9000', 'training.learningRate.rate=0.25'],
    ['privacy.epsilon=2'],
  ]
  for (const [i, set] of sets.entries()) {
    const file = join(directory, `script-${i}.yaml`)
    await init({ file, set, script: true, data: join(directory, 'script') }, () => {})
    const text = await readFile(file, 'utf8')
    assert.ok(text.split('\n').length <= 40, text)
    assert.doesNotMatch(text, /\b(?:mlp|mnist|cnn)\b/)
    const short = await readSwarmFile(file)
    const long = (await readSwarmFile((await run(`long-${i}.yaml`, set)).file)).settings
    const { model, training } = short.settings
    const { softMask, ...unmasked } = long.training
    assert.deepEqual(short.settings, {
      ...long,
      agreement: {
        ...long.agreement,
        ...(long.privacy === undefined && { measuringRound: true, sparseColumns: 'auto' }),
      },
      model,
      training: { ...unmasked, learningRate: training.learningRate, momentum: training.momentum },
    })
    assert.equal(training.learningRate.rate === 0.25, i === 1)
  }
})

test('the short file describes the same swarm as the long one', async () => {
  const sets = [
    [],
    ['agreement.protocol=learn', 'synchrony.policy=reliable', 'config={a: [1, 2], b: "x # y"}'],
    ['privacy.epsilon=3', 'privacy.clip=1', 'f=0'],
    ['task.data=own', 'model=table', 'data.kind=table', 'data.target="a: b"', 'data.classes=["no", "1"]'],
    ['task.data=./digits', 'task.split=auto', 'data={}'],
    ['model=5', 'scriptModel={}', 'training.train=["a*"]', 'training.optimiser.kind=adam'],
  ]
  for (const [i, set] of sets.entries()) {
    const [short, long] = [(await run(`short-${i}.yaml`, set)).file, join(directory, `all-${i}.yaml`)]
    await init({ file: long, set, allSettings: true, data: join(directory, 'founder') }, () => {})
    const [one, other] = [await readSwarmFile(short), await readSwarmFile(long)]
    assert.deepEqual([one.settings, one.dataset], [other.settings, other.dataset])
    assert.equal(one.fileFormat, other.fileFormat)
  }
})

test('a new file is read alike without its comments, also by a program that parses it itself', async () => {
  for (const script of [false, true]) {
    const file = join(directory, `bare-${script}.yaml`)
    await init(
      {
        file,
        script,
        set: ['agreement.protocol=learn', 'agreement.rule=median', 'training.momentum=0'],
        data: join(directory, 'bare'),
      },
      () => {},
    )
    const text = await readFile(file, 'utf8')
    const { settings, isForScript } = parseSwarmFile(text.replaceAll(/#.*/g, ''))
    assert.equal(isForScript, script ? true : undefined)
    assert.deepEqual(resolveSwarm(parse(text)).settings, settings)
  }
  assert.throws(() => parseSwarmFile('format: swarm-2'), /SWARM_BAD_VALUE.*upgrade/)
})

test('too few members, and an empty file, get the remedy that fits', async () => {
  assert.match((await run('three.yaml', ['n=3'])).printed, /write f: 0 in the file/)
  assert.throws(
    () => requireGuarantee(parseSwarmFile('\n'), false),
    (error) => {
      assert.match(`${error}`, /DAEMON_EMPTY_SWARM_FILE: The swarm file is empty/)
      return exitCodeOf(error) === exitCodes.refused
    },
  )
})

test('--admit closes the swarm, and has one place for each named peer and for the founder', async () => {
  const idOf = async (name: string) => (await readOrCreateIdentity(join(directory, name))).peer
  const peers = await Promise.all(['a', 'b', 'c', 'd'].map(idOf))
  const admitting = async (name: string, admit: string[], set: string[] = []) => {
    const file = join(directory, name)
    await init({ file, data: directory, script: true, admit, set }, () => {})
    const { n, membership } = (await readSwarmFile(file)).settings
    return [n, membership.policy, membership.peers]
  }
  assert.deepEqual(await admitting('five.yaml', [...peers, ...peers]), [5, 'listed', peers])
  assert.deepEqual(await admitting('spare.yaml', peers, ['n=4']), [4, 'listed', peers])
  for (const wrong of ['', 'ID1', await idOf('identity.key')])
    await assert.rejects(admitting('wrong.yaml', [...peers, wrong]), { code: 'COMMAND_BAD_OPTION' })
})

test('for a script it suggests a rehearsal before the real run', async () => {
  const lines: string[] = []
  const file = join(directory, 'rehearsed.yaml')
  await init({ file, data: directory, script: true, set: [] }, (line) => lines.push(line))
  // The working directory is this clone, a TypeScript project.
  assert.equal(lines.at(-2), `try first    medoid rehearse --swarm ${file} --trainer 'node train.ts'`)
  assert.match(`${lines.at(-1)}`, /^next +medoid up /)
})

test("in a project that depends on medoid's npm package, the file and the hints start a script with node", async (t) => {
  const project = await mkdtemp(join(directory, 'project-'))
  await writeFile(join(project, 'package.json'), '{"dependencies": {"medoid": "file:medoid.tgz"}}')
  const previous = process.cwd()
  t.after(() => process.chdir(previous))
  process.chdir(project)
  const lines: string[] = []
  await init({ file: 'swarm.yaml', data: 'founder', script: true, set: [] }, (line) => lines.push(line))
  for (const text of [await readFile('swarm.yaml', 'utf8'), lines.join('\n')]) {
    assert.match(text, /--trainer 'node train\.mjs'/)
    assert.doesNotMatch(text, /python/)
  }
})

test('Kardam gets small steps without momentum, unless the user chooses others', () => {
  const stepsOf = (...set: string[]) => {
    const { training } = newSwarm(['agreement.protocol=kardam', ...set]).settings
    return [training.momentum, training.learningRate.rate]
  }
  assert.deepEqual(stepsOf(), [0, 0.1])
  assert.deepEqual(stepsOf('training.optimiser.kind=adam'), [0, 0.001])
  assert.deepEqual(stepsOf('training.momentum=0.5', 'training.learningRate.rate=1'), [0.5, 1])
})

test('Adam gets its own learning rate under every protocol, unless the user chooses another', () => {
  const rateOf = (...set: string[]) => newSwarm(set).settings.training.learningRate.rate
  for (const name of ['learn', 'local-sgd', 'local-steps']) {
    const protocol = `agreement.protocol=${name}`
    for (const kind of ['adam', 'adamw'])
      assert.equal(rateOf(protocol, `training.optimiser.kind=${kind}`), 0.001)
    assert.equal(rateOf(protocol, 'training.optimiser.kind=adam', 'training.learningRate.rate=0.02'), 0.02)
  }
  assert.equal(rateOf('agreement.protocol=local-sgd'), 0.5)
})

test('medoid key says if the key already existed', async () => {
  const printKey = async () => {
    const lines: string[] = []
    await key({ data: join(directory, 'joiner'), json: false }, (line) => lines.push(line))
    return lines.join('\n')
  }
  assert.doesNotMatch(await printKey(), /already/)
  assert.match(await printKey(), /^note +this key already existed.*--data/m)
})

test('--admit warns once of a repeated id, for a swarm and for a study', async () => {
  const idOf = async (name: string) => (await readOrCreateIdentity(join(directory, `${name}.key`))).peer
  const admit = [await idOf('a'), await idOf('b'), await idOf('a'), await idOf('c'), await idOf('a')]
  const flags = { data: join(directory, 'founder'), set: [], admit }
  const repeated: string[] = []
  const print = (line: string) => repeated.push(...(line.match(/(?<=^warning +--admit repeats )\w+/) ?? []))
  await init({ ...flags, file: join(directory, 'repeated.yaml') }, print)
  await initStudy({ ...flags, file: join(directory, 'repeated-study.yaml'), study: true, vary: [] }, print)
  assert.deepEqual(repeated, [admit[0], admit[0]])
})

for (const protocol of ['local-steps', 'learn'])
  test(`under ${protocol}, a user's own rule gets no proof and no other rule's measurements`, async () => {
    const set = [`agreement.protocol=${protocol}`, 'agreement.rule=own:v1']
    const { file, printed } = await run(`own-${protocol}.yaml`, set)
    const checked: string[] = []
    await check({ file, outsideProof: false, json: false }, (line) => checked.push(line))
    const atStart = requireGuarantee(await readSwarmFile(file), false).sentence
    for (const text of [printed, checked.join('\n'), atStart]) {
      assert.match(text, /no proof covers your own rule/i)
      assert.doesNotMatch(text, /f = 1: honest models provably|arc>caf/)
    }
    assert.match(printed, /^tolerates .*, if your own rule withstands that$/m)
  })
