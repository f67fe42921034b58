/**
 * The attack `selective`, by an attacker that chooses which members hear it. It sends one forged vector in each exchange,
 * and signs nothing twice.
 *
 * A real attacker makes that choice by sending just at the deadline, so that the relayed copy comes too late for some.
 * That is a race. Simulations and rehearsals let the attacker win it every time (staged-deliveries.ts).
 */
import type { Mesh, Milliseconds, Step, Tag } from '../messaging/mesh.ts'
import { wrapMesh } from '../messaging/wrap-mesh.ts'
import { oneOf, whole } from '../util/parameter.ts'
import type { AttackContext } from './attack-context.ts'
import type { AttackRow, ChooseVictims } from './attack-row.ts'
import { adaptiveRow } from './gradient/adaptive.ts'
import { bestResponseRow } from './gradient/best-response.ts'
import { gradientAttackRow, gradientParameters } from './gradient/gradient-attack.ts'

interface Pattern {
  /** The numbers of members that miss the gradient, and the model. */
  readonly gradient: number
  readonly model: number
  /** The number of honest members, from the last one, that are passed over before the first victim. */
  readonly skip: number
  /** After this many rounds, the victims move on by one place. With 0 they stay. */
  readonly turn: number
}

/** Victims count from the last honest member, whose model MDA drops first if subsets have equal diameters. */
function victimsBy({ gradient, model, skip, turn }: Pattern): ChooseVictims {
  const startAt = (step: Step) => skip + (turn === 0 ? 0 : Math.floor((step - 1) / turn))
  return ({ step, phase }, honest) => {
    const start = startAt(step) % honest.length
    const backwards = honest.toReversed()
    const inTurn = [...backwards.slice(start), ...backwards.slice(0, start)]
    return inTurn.slice(0, phase === 'model' ? model : gradient)
  }
}

/** Ends the attacker's wait for a member that has crashed in the run's last exchange. */
const maxRushMs: Milliseconds = 60 * 60_000

/**
 * Under a timetable, a victim waits for the attacker in vain, and so is late for the next exchange. The attack needs its
 * vector, and waits for that as long as the attacker's own protocol code does.
 */
function awaitingVictims(
  mesh: Mesh,
  { isStalled }: AttackContext,
  attack: (keepsWaiting: AttackContext['keepsWaiting']) => Mesh,
): Mesh {
  let latest: { readonly tag: Tag; readonly since: Milliseconds } | undefined
  const attacking = attack(
    (tag) => tag === latest?.tag && !isStalled?.() && mesh.clock.now() < latest.since + maxRushMs,
  )

  return wrapMesh(attacking, {
    publish(tag, payload, options) {
      latest = { tag, since: mesh.clock.now() }
      return attacking.publish(tag, payload, options)
    },
  })
}

const searches = {
  'best-response': bestResponseRow,
  margin: gradientAttackRow('', 'margin'),
  adaptive: adaptiveRow,
}
const maxPlaces = 1_000_000

export const selectiveRow: AttackRow = {
  about:
    'forges updates and models like the attack `search`, and chooses who hears it: `gradient` honest members miss its update, and `model` its model. The victims are the last honest members but `skip`, counted in a circle, and move on by one every `turn` rounds; with 0, they stay. Only simulations and rehearsals can stage that',
  parameters: {
    gradient: whole(0, maxPlaces, 1),
    model: whole(0, maxPlaces, 0),
    skip: whole(0, maxPlaces, 0),
    turn: whole(0, maxPlaces, 0),
    search: oneOf('best-response', 'margin', 'adaptive'),
    ...gradientParameters,
  },
  printedIfGiven: ['skip', 'search', 'ahead', 'steady', 'buffers', 'mode'],
  changesMessages: true,
  isForgedOnce: false,
  sharesView: 'always',
  make(values) {
    const search = searches[values.search as keyof typeof searches]
    const { wrapMesh: forging, ...forger } = search.make({
      ...values,
      coordinates: 'all',
      split: 0,
      z: 'chosen',
    })
    const pattern = {
      gradient: Number(values.gradient),
      model: Number(values.model),
      skip: Number(values.skip),
      turn: Number(values.turn),
    }
    const hasOwnRush = Number(values.rush) > 0

    return {
      ...forger,
      victims: victimsBy(pattern),
      wrapMesh(mesh, context) {
        const attack = (keepsWaiting: AttackContext['keepsWaiting']) =>
          forging?.(mesh, { ...context, keepsWaiting }) ?? mesh
        return hasOwnRush ? attack(undefined) : awaitingVictims(mesh, context, attack)
      },
    }
  },
}
