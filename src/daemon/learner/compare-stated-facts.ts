/**
 * Compares the facts that scripts state. The founder of a new swarm signs its own, and a script with others is refused.
 * If the settings lack a fact, as those that earlier releases must read, members tell each other, and only warn.
 * Facts may depend on records, so a private member does neither.
 */
import type { PeerId } from '../../mesh/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import { differingFacts, type StatedFacts, sharedFactsSchema } from '../../model/trainer/stated-facts.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { Host } from '../../peer/host/host.ts'
import { maxStatedFactsBytes } from '../../peer/limits.ts'
import { shareWithMembers } from '../../peer/services/share-with-members.ts'
import { printable } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { SwarmSettings } from '../swarm/swarm-schema.ts'

const protocol = {
  name: 'facts',
  request: sharedFactsSchema,
  answer: sharedFactsSchema,
  maxBytes: maxStatedFactsBytes,
} as const

/** @param member who has stated `wanted`; undefined if they are signed */
function differenceOf(own: StatedFacts, wanted: StatedFacts = {}, member?: PeerId) {
  const facts = differingFacts(own, wanted).flatMap((name) => {
    if (!Object.hasOwn(own, name)) return member ? [] : `"${name}" (not stated here)`
    return `"${name}"${own[name]?.preview ? ` (here ${own[name].preview})` : ''}`
  })
  return facts.length > 0 ? daemonError({ code: 'DAEMON_OTHER_FACT', facts, member }) : undefined
}

/** @throws DAEMON_OTHER_FACT */
export function requireSignedFacts(
  { scriptModel, privacy }: SwarmSettings,
  script: Learner | undefined,
  log: Log,
): void {
  if (!(script instanceof Trainer)) return
  const { facts = {} } = script
  // Even a refusal would tell the founder of a private swarm whether it has guessed a fact.
  const signed = privacy ? undefined : scriptModel?.facts
  const refusal = differenceOf(facts, signed)
  if (refusal !== undefined) throw refusal
  const unsigned = printable(
    Object.keys(facts)
      .filter((name) => !Object.hasOwn(signed ?? {}, name))
      .join(', '),
  )
  if (unsigned === '') return
  if (privacy) log.warn(`a private member publishes no facts, so compare these yourselves: ${unsigned}`)
  else log.info(`the founder has not signed these facts, so a difference is only a warning: ${unsigned}`)
}

/** Compares with the settings and the members until the host closes, also after each restart of the script. */
export async function compareStatedFacts(
  host: Host,
  { scriptModel, privacy }: SwarmSettings,
  script: Learner | undefined,
): Promise<void> {
  if (!(script instanceof Trainer) || privacy) return
  const signed = scriptModel?.facts ?? {}
  let own: StatedFacts = {}
  const sharing = shareWithMembers(host, protocol, {
    valueFor: () => sharedFactsSchema.parse(own),
    onValue(member, theirs) {
      const warning = differenceOf(own, theirs, member)
      if (warning !== undefined) script.warnings.add(warning, member)
    },
  })
  const onFacts = (facts: StatedFacts) => {
    own = Object.fromEntries(Object.entries(facts).filter(([name]) => !Object.hasOwn(signed, name)))
    if (Object.keys(own).length > 0) sharing.changed()
    return differenceOf(facts, signed)
  }
  await sharing.serve()
  script.watchFacts(onFacts)
  onFacts(script.facts ?? {})
}
