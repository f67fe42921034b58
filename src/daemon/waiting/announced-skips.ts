/**
 * Nobody waits for a member that says that it skips a round. If it could take part anyway, it could choose at no cost
 * which members use its update. So under the default protocol, its commitment cancels that hello, and is a fault.
 *
 * An honest commitment can arrive after a later announcement. So a member is blamed (AGREEMENT_FALSE_SKIP) only if its
 * announcement preceded the receiver's own commitment of the previous round. That commitment must hold, and not be one
 * of the first two since the receiver's start. An attacker that declines one round at a time is therefore not named.
 */
import type { Mesh } from '../../messaging/mesh.ts'
import type { AnnouncedSkips } from '../../messaging/waiting/interfaces.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { RecoveryRules } from '../recovery/recovery-rules.ts'

interface Hellos {
  readonly greeter: Pick<Greeter, 'states' | 'onChange'>
  readonly rules: Pick<RecoveryRules, 'firstStepOf' | 'cancelSkip'>
}

export function announcedSkips(mesh: Pick<Mesh, 'blame'>, { greeter, rules }: Hellos): AnnouncedSkips {
  return {
    of: (step) => [...greeter.states.keys()].filter((peer) => rules.firstStepOf(peer) > step),
    refute(peer, tag) {
      const { step } = tag
      const hello = greeter.states.get(peer)
      if (hello === undefined) return
      // After another restart, an honest member may take part earlier than it has said. It then greets anew.
      if (hello.isGreeted && hello.from > step) mesh.blame({ peer, kind: 'AGREEMENT_FALSE_SKIP', tag })
      hello.from = Math.min(hello.from, step)
      rules.cancelSkip(peer, step)
      greeter.onChange()
    },
  }
}
