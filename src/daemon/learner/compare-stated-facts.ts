/**
 * Compares the facts that scripts state. The founder of a new swarm signs its own, and a script that contradicts them is
 * refused. If the settings lack a fact, as those that earlier releases must read, members tell each other, and only warn.
 * Facts may depend on records, so a private member does neither.
 */
import type { Learner } from '../../model/learner.ts'
import { differingFacts, type StatedFacts, sharedFactsSchema } from '../../model/trainer/stated-facts.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { Host } from '../../peer/host/host.ts'
import { maxStatedFactsBytes } from '../../peer/limits.ts'
import { shareWithMembers } from '../../peer/services/share-with-members.ts'
import type { Log } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { SwarmSettings } from '../swarm/swarm-schema.ts'

const protocol = {
  name: 'facts',
  request: sharedFactsSchema,
  answer: sharedFactsSchema,
  maxBytes: maxStatedFactsBytes,
} as const

function otherFacts(own: StatedFacts, names: readonly string[], member?: string) {
  const facts = names.map(
    (name) => `"${name}" (here ${own[name] ? (own[name].preview ?? 'another') : 'not stated'})`,
  )
  return daemonError({ code: 'DAEMON_OTHER_FACT', facts, member })
}

/** Checks this start of the script, and each later one. @throws DAEMON_OTHER_FACT */
export function requireSignedFacts(settings: SwarmSettings, script: Learner | undefined, log: Log): void {
  if (!(script instanceof Trainer)) return
  const { facts = {}, warnings } = script
  if (settings.privacy && Object.keys(facts).length > 0)
    log.warn('a private member publishes no facts, so compare them yourselves', {
      facts: `${Object.keys(facts)}`,
    })
  // Even a refusal would tell the founder of a private swarm whether it has guessed a fact.
  const signed = (!settings.privacy && settings.scriptModel?.facts) || {}
  const refusalOf = (own: StatedFacts) => {
    const names = differingFacts(own, signed)
    if (names.some((name) => own[name] && own[name].terms === signed[name]?.terms))
      return otherFacts(own, names)
    if (names.length > 0) warnings.add(otherFacts(own, names))
    return undefined
  }
  script.watchFacts(refusalOf)
  const refusal = refusalOf(facts)
  if (refusal !== undefined) throw refusal
}

/** Compares the facts that the founder has not signed with those of the members, until the host closes. */
export async function compareStatedFacts(
  host: Host,
  settings: SwarmSettings,
  script?: Learner,
): Promise<void> {
  if (!(script instanceof Trainer) || settings.privacy) return
  const unsigned = Object.entries(script.facts ?? {}).filter(([name]) => !settings.scriptModel?.facts?.[name])
  const own = Object.fromEntries(unsigned)
  const sharing = shareWithMembers(host, protocol, {
    valueFor: () => sharedFactsSchema.parse(own),
    onValue(member, theirs) {
      const names = differingFacts(own, theirs).filter((name) => Object.hasOwn(own, name))
      if (names.length > 0) script.warnings.add(otherFacts(own, names, member), member)
    },
  })
  await sharing.serve()
  if (unsigned.length > 0) sharing.changed()
}
