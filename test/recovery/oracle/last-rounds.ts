/** Accidents in the last rounds of LEARN, after which no round can bring the models together again. */
import { setTimeout } from 'node:timers/promises'
import { Libp2pMesh } from '../../../src/peer/libp2p-mesh.ts'
import type { Accident } from './accidents.ts'
import { watchMessages } from './points.ts'
import { lastRoundOf } from './sites.ts'

/**
 * From one round on, the victims' vectors are too late at some sites. A point stands for that round, and for the numbers
 * of sites that lack a victim's gradient and its model. Each victim is late at other sites.
 */
export const arriveLate: Accident = ({ swarm, patches }, setup, point, happened) => {
  const { sites, victims } = setup
  const lacking = { gradient: point % sites, model: Math.floor(point / sites) % sites }
  const earlierRounds = Math.floor(point / sites ** 2)
  if (earlierRounds > 1) return
  const round = lastRoundOf(setup) - earlierRounds
  happened.push(
    `from round ${round}, ${lacking.gradient} sites lack the gradient, and ${lacking.model} the model`,
  )

  const siteOf = (peer: string) => swarm.machines.findIndex(({ id }) => id === peer)
  const { listen } = Libp2pMesh.prototype
  Libp2pMesh.prototype.listen = async function* (pattern, options) {
    for await (const delivery of listen.call(this, pattern, options)) {
      const { step, phase } = delivery.tag
      const [sender, receiver] = [siteOf(delivery.from), siteOf(this.self)]
      const distance = (receiver - sender + sites) % sites
      const count = phase === 'gradient' || phase === 'model' ? lacking[phase] : 0
      const isLate = victims.includes(sender) && step >= round && distance > 0 && distance <= count
      if (!isLate) yield delivery
    }
  }
  patches.defer(() => Object.assign(Libp2pMesh.prototype, { listen }))
}

/** Longer than a short deadline, but the others are still there when the site wakes up. */
const stallMs = 12_000

/** The first victim's process stands still for a while. The points run through its messages of the last two rounds. */
export const stall: Accident = (stage, setup, point, happened) => {
  const [victim = 0] = setup.victims
  const machine = stage.swarm.at(victim)
  let round = 0
  let passed = 0
  const onPoint = (description: string) => {
    if (round < lastRoundOf(setup) - 1 || passed++ !== point) return
    happened.push(`round ${round} ${description}`)
    const { process } = machine.life
    stage.swarm.clock.after(stallMs, () => process.wake())
    process.sleep()
  }
  stage.onTraining = (site, begun) => {
    if (site !== victim) return
    round = begun
    void setTimeout(100).then(() => onPoint('in the training'))
  }
  stage.patches.use(watchMessages(machine, onPoint))
}

/** As on a slow link: the victim's last gradient reaches only one site in time, and then it stalls. */
export const arriveLateAndStall: Accident = (stage, setup, point, happened) => {
  stall(stage, setup, point, happened)
  arriveLate(stage, setup, setup.sites - 2, [])
}

/** The founder has saved its model when the victims crash. A point stands for a quarter of the others' evaluation. */
export const crashInEvaluation: Accident = ({ swarm }, setup, point, happened) => {
  const { victims, crash = 'kill', evaluationMs = 0 } = setup
  if (point >= 4) return

  const founder = swarm.at(0)
  const crashLater = async () => {
    while (founder.lives.length === 0 || founder.status?.record === undefined) await setTimeout(100)
    await setTimeout((point * evaluationMs) / 4)
    happened.push(`after ${point} quarters of the evaluation`)
    for (const site of victims) swarm.at(site)[crash]()
  }
  void crashLater()
}
