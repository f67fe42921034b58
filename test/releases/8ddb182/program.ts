/**
 * A program of the release 8ddb182 that uses the names whose shape has changed. In a clone of that release it printed
 * `stored/program.json`: `cp program.ts CLONE && node CLONE/program.ts`.
 */
import * as m from './src/index.ts'

const quadratic = (member: number) =>
  m.quadraticLearner({
    center: Float32Array.of(member, 1, -member),
    schedule: { kind: 'constant', rate: 0.2 },
  })
const rules = { rule: m.parseRule('trmean'), modelRule: m.parseAgreementRule('trmean') }
const swarm = { seed: 1, n: 4, f: 1, steps: 3, learner: quadratic, ...rules }
const summary = ({ models, blames, deliveries }: m.SimulatedRun) => ({
  models: Array.from(models, ([member, model]) => [member, [...model]]),
  blames: blames.map(({ peer, kind, tag }) => ({ peer, kind, tag })),
  deliveries,
})

async function exchanges() {
  const tag: m.Tag = { step: 1, phase: 'gradient', kind: 'value', hop: 2 }
  const world = m.simulate({
    n: 3,
    seed: 1,
    describe: () => m.describeLearn(1),
    latency: m.constantLatency(5),
  })
  const { blames } = world
  const signal = new AbortController().signal
  const tapped = m.wiretap(world.network, { hop: 2 }, { signal })[Symbol.asyncIterator]().next()
  const gathering = world.meshes.map((mesh, i) => {
    mesh.advance(1)
    return m.exchange(mesh, tag, Float32Array.of(i), {
      codec: m.f32(1),
      wait: { policy: 'quorum' },
      least: 3,
      signal,
    })
  })
  const [first]: m.Gathered<Float32Array>[] = await world.clock.until(Promise.all(gathering))
  world.meshes[0]?.blame({ peer: 'p002', kind: 'CODEC_NOT_FINITE', tag })
  return {
    text: m.formatTag(tag),
    parsed: m.parseTag('3/model/value/7'),
    tapped: (await tapped).value.tag,
    heard: first?.heard.map(({ peer, value }) => [peer, value[0]]),
    refused: first?.refused,
    blamed: blames.map((blame: m.Blame) => blame.tag),
  }
}

function proofs() {
  const setting: m.Setting = { n: 7, f: 1, late: 1, policy: 'synchronous' }
  const contraction = m.contractionOf({ text: 'trmean' }, setting)
  const { standing, phases } = m.assess({ ...setting, ...rules, profile: 'practical' })
  const protocol = m.parseProtocol('aggregathor')
  return {
    of: [contraction?.of, ...phases.map((phase) => phase.contraction?.of)],
    rounds: contraction && m.roundsFor(3, contraction, setting),
    standing,
    cast: m.castOf(protocol, 2),
    keepers: [protocol.keeper, m.protocolTable.learn?.make({}).keeper],
    tensors: m.modelOf('cnn').layout.map(({ name, shape }) => `${name} ${shape.join('x')}`),
  }
}

async function ownProtocol() {
  const learn = m.parseProtocol('learn')
  const heard: unknown[] = []
  const protocol: m.Protocol = {
    ...learn,
    async *run(mesh, learner, options) {
      const tags = new Set<number>()
      const publish: m.Mesh['publish'] = (tag, ...rest) => {
        tags.add(tag.hop)
        return mesh.publish(tag, ...rest)
      }
      const { self, members, clock, random } = mesh
      const watched: m.Mesh = {
        self,
        members,
        clock,
        random,
        publish,
        offer: (tag, payload) => mesh.offer(tag, payload),
        listen: (pattern, listening) => mesh.listen(pattern, listening),
        ask: (peer, tag, asking) => mesh.ask(peer, tag, asking),
        presence: (watching) => mesh.presence(watching),
        blame: (fault) => mesh.blame(fault),
        advance: (step) => mesh.advance(step),
      }
      for await (const report of m.learn(watched, learner, options))
        yield { ...report, heard: report.gradient?.heard ?? [], refusal: tags.has(0) ? undefined : 'no hop' }
    },
  }
  const run = await m.runSimulatedSwarm({
    ...swarm,
    protocol,
    onStep: (member, report) =>
      void (member === 0 && heard.push([report.heard, report.model?.heard, report.refusal])),
  })
  return { heard, ...summary(run) }
}

async function attacks() {
  const seen = new Set<string>()
  const script: m.Script = async (world) => {
    for await (const { liar, tag, means, payload } of world.intents()) {
      const overheard = await m.overhearAll(world, tag, 200)
      seen.add(`${world.liars.length} ${means} ${tag.hop} ${overheard.map((one) => one.tag.hop)}`)
      await liar.say(tag, tag.step === 2 ? payload.slice(4) : payload)
    }
  }
  const counting = m.ownAttack('counting', ({ own, liars }: m.Sight) => own.map(() => liars))
  const handmade: m.Attack = {
    name: 'handmade',
    text: 'handmade',
    misbehave: (mesh, conspiracy) => m.parseAttack('sign-flip').misbehave(mesh, conspiracy),
  }
  const mean = m.parseRule('average')
  const plain = {
    text: 'plain',
    bound: mean.bound,
    minimum: () => 1,
    aggregate: (vectors: readonly Float32Array[]) => mean.aggregate(vectors, 0),
  }
  const under = async (attack: m.Attack) =>
    summary(await m.runSimulatedSwarm({ ...swarm, rule: plain, attacks: new Map([[3, attack]]) }))
  return {
    script: summary(await m.runSimulatedSwarm({ ...swarm, adversary: { liars: [3], script } })),
    seen: [...seen],
    counting: await under(counting),
    handmade: await under(handmade),
  }
}

async function settings() {
  const checked = m.checkSettings({ n: 7, f: 2 })
  const parsed: m.SwarmSettings = m.parseSwarmFile('n: 5\ntask: { data: /data/digits }')
  const { arms } = m.defineScenario({
    name: 'defaults',
    task: { data: 'quadratic', dimension: 3 },
    training: { steps: 2 },
    attack: 'ipm',
  })
  const results = await Promise.all(arms.map((arm) => m.runArm(arm.settings)))
  return {
    defaults: [
      checked.agreement.rule,
      checked.synchrony.deadlineMs,
      checked.task.split,
      checked.limits.inlineBytes,
    ],
    parsed: [parsed.n, parsed.task.data, parsed.task.split],
    written: m.parseSwarmFile(m.formatSwarmFile({ ...parsed, n: 6 })).task.data,
    arms: arms.map((arm) => arm.settings.agreement.rule),
    losses: results.map(({ final }) => final?.loss),
  }
}

export const printed = JSON.stringify([
  await exchanges(),
  proofs(),
  await ownProtocol(),
  await attacks(),
  await settings(),
])
if (process.argv[1] === import.meta.filename) console.log(printed)
