/** Says in plain words how many attackers and absent members a swarm tolerates. */
import { allowsAbsence, type FoundedSwarm } from './absent-members.ts'
import { isOwnRuleSetting } from './own-rule-setting.ts'
import { pausesInOutage } from './pausing.ts'

const attackers = (count: number) => (count === 1 ? '1 attacker' : `${count} attackers`)

/** Returns no sentence for a swarm outside the proof, and for a protocol with servers, whose page has its own bounds. */
function describeTolerance(swarm: FoundedSwarm): string[] {
  const { settings, protocol, plan } = swarm
  const { n, f } = settings
  if (n === 1 || protocol.servers.length > 0 || protocol.assess(plan).standing !== 'proven') return []
  if (f === 0) return ['no attacker and no absent member, because f is 0']
  const absent = Math.floor(f / 2)
  const mix = absent > 0 ? `, such as ${attackers(f - absent)} and ${absent} absent` : ''
  const condition = isOwnRuleSetting(settings.agreement.rule) ? ', if your own rule withstands that' : ''
  const start = allowsAbsence(swarm)
    ? `a run can start with ${n - f} members`
    : 'a run starts only with all members'
  const pauses = protocol.recovery?.kind === 'catch-up' && pausesInOutage()
  return [
    `${f} of the ${n} members may attack or be absent, counted together${mix}${condition}`,
    `${start}${pauses ? `, and training pauses while more than ${f} ${f === 1 ? 'is' : 'are'} away` : ''}`,
  ]
}

/** Returns the sentences under the label `tolerates`, which is padded to `width`. */
export function toleranceLines(swarm: FoundedSwarm, width: number): string[] {
  return describeTolerance(swarm).map((text, i) => (i === 0 ? 'tolerates' : '').padEnd(width) + text)
}
