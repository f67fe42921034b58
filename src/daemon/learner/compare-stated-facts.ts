/**
 * Compares the facts that scripts state. The founder of a new swarm signs its own, and a script that contradicts them is
 * refused. If the settings lack a fact, as those of a stored run may, members tell each other, and only warn.
 * Facts may depend on records, so a private member does neither.
 */
import type { Learner } from '../../model/learner.ts'
import {
  differingFacts,
  freezeFact,
  freezesDifferently,
  type StatedFacts,
  sharedFactsSchema,
} from '../../model/trainer/stated-facts.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { Host } from '../../peer/host/host.ts'
import { maxStatedFactsBytes } from '../../peer/limits/notes.ts'
import { shareWithMembers } from '../../peer/services/share-with-members.ts'
import { hasPlaceholderModel } from '../../settings/swarm-file/outline.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { daemonError } from '../errors.ts'

const protocol = {
  name: 'facts',
  request: sharedFactsSchema,
  answer: sharedFactsSchema,
  maxBytes: maxStatedFactsBytes,
} as const

/** A fact of a start with placeholders may contain them. */
function signedFacts(settings: SwarmSettings): StatedFacts {
  const facts = Object.entries(settings.scriptModel?.facts ?? {})
  return Object.fromEntries(facts.filter(([name]) => name === freezeFact || !hasPlaceholderModel(settings)))
}

function otherFacts(own: StatedFacts, names: readonly string[], member?: string, theirs?: StatedFacts) {
  const facts = names.map(
    (name) =>
      `"${name}" (here ${own[name] ? (own[name].preview ?? 'another') : 'not stated'}${theirs && !theirs[name] ? ', there not stated' : ''})`,
  )
  return daemonError({ code: 'DAEMON_OTHER_FACT', facts, member })
}

function otherFreeze(own: StatedFacts, signed: StatedFacts) {
  const here = own[freezeFact] && (own[freezeFact].preview ?? 'a value')
  return daemonError({ code: 'DAEMON_OTHER_FREEZE', here, isSigned: freezeFact in signed })
}

/** Checks this start of the script, and each later one. @throws DAEMON_OTHER_FACT, DAEMON_OTHER_FREEZE */
export async function requireSignedFacts(
  settings: SwarmSettings,
  script: Learner | undefined,
  log: Log,
  onRefusal: (fact: string) => Promise<void>,
): Promise<void> {
  if (!(script instanceof Trainer)) return
  const { facts = {}, warnings } = script
  if (settings.privacy && Object.keys(facts).length > 0)
    log.warn('a private member publishes no facts, so compare them yourselves', {
      facts: `${Object.keys(facts)}`,
    })
  // Even a refusal would tell the founder of a private swarm whether it has guessed a fact.
  const signed = settings.privacy ? {} : signedFacts(settings)
  const contradicted = (own: StatedFacts) =>
    freezesDifferently(own, signed)
      ? freezeFact
      : differingFacts(own, signed).find((name) => own[name] && own[name].terms === signed[name]?.terms)
  const refusalOf = (own: StatedFacts) => {
    if (freezesDifferently(own, signed)) return otherFreeze(own, signed)
    const names = differingFacts(own, signed)
    if (contradicted(own)) return otherFacts(own, names)
    if (names.length > 0) warnings.add(otherFacts(own, names))
    return undefined
  }
  script.watchFacts(refusalOf)
  const refusal = refusalOf(facts)
  const otherFact = contradicted(facts)
  if (otherFact) await onRefusal(otherFact)
  if (refusal !== undefined) throw refusal
}

/** Returns the warning on another member's facts, unless `requireSignedFacts` has named all differences already. */
export function otherMemberWarning(
  { own, signed, theirs }: Readonly<Record<'own' | 'signed' | 'theirs', StatedFacts>>,
  member: string,
): CodedError | undefined {
  const warned = differingFacts(own, signed)
  const names = differingFacts(theirs, { ...own, ...signed }).filter((name) =>
    Object.hasOwn(signed, name) ? !warned.includes(name) : Object.hasOwn(theirs, name),
  )
  return names.length > 0 ? otherFacts(own, names, member, theirs) : undefined
}

/** Compares this script's facts with those of the members, until the host closes. */
export async function compareStatedFacts(
  host: Host,
  settings: SwarmSettings,
  script?: Learner,
): Promise<void> {
  if (!(script instanceof Trainer) || settings.privacy) return
  const [own, signed] = [script.facts ?? {}, signedFacts(settings)]
  const sharing = shareWithMembers(host, protocol, {
    valueFor: () => sharedFactsSchema.parse(own),
    onValue(member, theirs) {
      const warning = otherMemberWarning({ own, signed, theirs }, member)
      if (warning !== undefined) script.warnings.add(warning, member)
    },
  })
  await sharing.serve()
  if (Object.keys({ ...own, ...signed }).length > 0) sharing.changed()
}
