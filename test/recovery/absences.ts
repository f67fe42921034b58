/**
 * LEARN with the daemon's recovery code on the mesh of the simulator, where a step costs far less than with whole
 * daemons. Hellos arrive at once, and a member that is away loses everything but its floor.
 */
import { parseAttack } from '../../src/attack/parse-attack.ts'
import { wrapForAttack } from '../../src/daemon/learner/attacker.ts'
import { ExchangedModels } from '../../src/daemon/recovery/exchanged-models.ts'
import { learnWithRecovery } from '../../src/daemon/recovery/recover.ts'
import { RecoveryRules } from '../../src/daemon/recovery/recovery-rules.ts'
import { keeping } from '../../src/daemon/recovery/state-transfer.ts'
import { publishReserved } from '../../src/daemon/recovery/write-then-sign.ts'
import { simulate } from '../../src/lab/simulator/world.ts'
import { synchronousWait } from '../../src/messaging/exchange.ts'
import type { Mesh } from '../../src/messaging/mesh.ts'
import { withMomentum } from '../../src/model/training/momentum.ts'
import { modelTag } from '../../src/protocols/tags.ts'
import { resolveSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import { Cleanup } from '../../src/util/cleanup.ts'
import { seededRandom } from '../../src/util/prng.ts'
import { classifier, dimension } from './classifier.ts'

export interface AbsenceRun {
  readonly n: number
  readonly steps: number
  readonly momentum: number
  /** The attack of the last member. */
  readonly attack: string | undefined
  /** Every honest member is away once in this many steps, for up to a fifth of them. @default never */
  readonly period?: number
}

/** The gradients that honest members sent in one step, by position, and their models after it. */
export interface StepRecord {
  readonly gradients: Map<number, Float32Array>
  readonly models: Float32Array[]
}

const ignore = () => {}
const deadlineMs = 2_000

/** Returns the records of all steps, the steps in which members returned, and the lowest final accuracy. */
export async function runWithAbsences({ n, steps, momentum, attack, period }: AbsenceRun) {
  const swarm = resolveSwarm({
    defaults: 'plain',
    n,
    f: 1,
    model: dimension,
    agreement: { protocol: 'learn' },
  })
  const { protocol, plan, window } = swarm
  const world = simulate({
    n,
    seed: 1,
    ticksPerMs: 1,
    latency: () => 10,
    describe: () => protocol.describe(plan, []),
  })
  const peers = world.meshes.map(({ self }) => self)
  const honest = attack === undefined ? n : n - 1
  const states = new Map(
    peers.map((peer) => [peer, { from: 0, shown: 0, reached: 0, completed: 0, isGreeted: true }]),
  )
  const greeters: { onChange: () => void }[] = []
  const floors: number[] = []
  const records = Array.from({ length: steps + 1 }, (): StepRecord => ({ gradients: new Map(), models: [] }))
  const returns: { readonly position: number; readonly step: number }[] = []
  const accuracies: number[] = []
  const end = Promise.withResolvers<void>()
  const random = seededRandom(1, 'absences')
  let away: { readonly position: number; until: number; learnsFrom?: number } | undefined

  /** An absence begins when it is due and the previous member is back. */
  const onStep = (step: number) => {
    if (period === undefined) return
    if (
      away === undefined &&
      step > ((returns.length + 1) * period) / honest &&
      step < steps - period / 5 - 20
    ) {
      away = { position: returns.length % honest, until: step + 1 + random.below(period / 5) }
      world.crash(away.position)
      greeters[away.position] = { onChange: ignore }
    } else if (away !== undefined && step >= away.until) {
      away.until = Number.POSITIVE_INFINITY
      runMember(world.restart(away.position), away.position).catch(end.reject)
    }
    if (away !== undefined) greeters[away.position]?.onChange()
  }

  const runMember = async (plain: Mesh, position: number) => {
    const { self } = plain
    const common = { f: 1, quorum: n - 1, steps, window }
    const rules = new RecoveryRules(
      { ...common, self, members: peers, deadlineMs, readyTimeoutMs: deadlineMs },
      { floor: floors[position] ?? 0, modelStep: 0 },
    )
    const own = {
      mesh: publishReserved(plain, rules, async (floor) => {
        floors[position] = floor
      }),
      learner: withMomentum(classifier(random.below(2 ** 30), 0.1), momentum),
    }
    const { mesh, learner } =
      position < honest
        ? own
        : wrapForAttack({ kind: parseAttack(`${attack}`), colluders: [] }, own, {
            swarm,
            cleanup: new Cleanup(),
            fail: end.reject,
          })
    const greetAll = (from: number) => {
      Object.assign(states.get(self) ?? {}, { from })
      for (const other of greeters) other.onChange()
    }
    const greeter = {
      states: new Map([...states].filter(([peer]) => peer !== self)),
      completed: undefined,
      onChange: ignore,
      greetAll,
    }
    greeters[position] = greeter
    const wait = synchronousWait({ deadlineMs, missLimit: 2 }, { f: 1, canAdapt: false })
    const first = { step: 0, parameters: await learner.parameters() }
    const reports = learnWithRecovery({
      ...{ ...common, mesh, learner, rules, greeter, handsOver: false, role: 'peer' },
      latestModel: () => first,
      source: new ExchangedModels({
        ...common,
        mesh,
        dimension,
        models: modelTag,
        rule: plan.modelRule,
        catchUp: undefined,
        combine: undefined,
      }),
      // The exchange of models has brought the newest one.
      postponed: { fetchFrom() {}, pause() {}, sendersOf: () => [] },
      transfer: async (model) => keeping(model),
      run: (mesh, { onAwaiting, start, signal }) =>
        protocol.run(mesh, learner, {
          ...plan,
          firstStep: start.step,
          signal,
          steps,
          wait,
          onProgress: ({ doing }) => onAwaiting(doing === 'exchange'),
        }),
      onReturn: (peer) => wait.attendance.forgive(peer),
      onLearn(step) {
        if (away?.position === position) away.learnsFrom = step
      },
      ...{
        onAdopt: ignore,
        onModel: ignore,
        onResume: ignore,
        onWait: ignore,
        onMissing: ignore,
        signal: new AbortController().signal,
      },
    })
    for await (const { step, gradient, model } of reports) {
      Object.assign(states.get(self) ?? {}, { reached: step })
      const record = records[step]
      if (position >= honest || !record || !gradient || !model) continue
      record.gradients.set(position, gradient.before)
      // A member may start some steps behind the others, and then have to wait again. So it is back only once it is level.
      if (away?.position === position && away.learnsFrom !== undefined && !records[step + 1]?.models.length) {
        returns.push({ position, step: away.learnsFrom })
        away = undefined
      }
      if (record.models.push(model.after) === 1) world.clock.after(1, () => onStep(step))
    }
    if (position < honest && accuracies.push((await learner.evaluate()).accuracy) === honest) end.resolve()
  }

  for (const [position, mesh] of world.meshes.entries()) runMember(mesh, position).catch(end.reject)
  await world.clock.until(end.promise, { maxEvents: 1_000 * steps })
  return { records, returns, accuracy: Math.min(...accuracies) }
}
