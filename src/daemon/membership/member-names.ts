/** Keeps the signed names of a run's members in `names.json`, and puts them into the log. */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { peerError } from '../../peer/errors.ts'
import type { Host } from '../../peer/host/host.ts'
import {
  findLookAlike,
  isName,
  lookAlike,
  NameBook,
  nameRule,
  type SignedName,
  signedNameSchema,
  signName,
} from '../../peer/membership/names.ts'
import { hasMember, type RosterHistory } from '../../peer/membership/roster-history.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { Log, LogFields } from '../../util/log.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import { jsonFile } from '../state/stored-file.ts'

const fileIn = (data: string) => jsonFile(data, 'names.json', z.array(signedNameSchema), { indent: 2 })

/** Does not check the signatures. A missing or damaged file counts as empty, because members send their names again. */
export async function readSignedNames(data: string): Promise<SignedName[]> {
  return (await fileIn(data).read()) ?? []
}

/**
 * Returns the name with which the peer `self` starts: the listed one, or else the stored one, or else `given`.
 *
 * @throws SWARM_BAD_VALUE if `given` is no name or contradicts the others, PEER_NAME_TAKEN
 */
export async function ownName(
  data: string,
  { membership }: SwarmSettings,
  self: PeerId,
  given?: string,
): Promise<string | undefined> {
  const name = given?.normalize('NFC')
  const refuse = (allowed: string) =>
    swarmError({ code: 'SWARM_BAD_VALUE', field: '--name', value: `"${given}"`, allowed })
  if (name !== undefined && !isName(name)) throw refuse(nameRule)
  const stored = await readSignedNames(data)
  const own = stored.findLast((one) => one.peer === self)?.name
  const hasLost = own && stored.some((one) => one.peer < self && lookAlike(one.name, own))
  const fixed = membership.names?.[self] ?? (hasLost ? undefined : own)
  if (fixed !== undefined && (name ?? fixed) !== fixed)
    throw refuse(`"${fixed}" or absent, because this member already has that name`)
  if (name !== undefined && findLookAlike(Object.entries(membership.names ?? {}), self, name) !== undefined)
    throw peerError({ code: 'PEER_NAME_TAKEN', name })
  return fixed ?? name
}

function emptyBook(settings: SwarmSettings, { document, signed }: StoredMembership, history: RosterHistory) {
  return new NameBook({
    ...{ roster: signed.roster, founder: document.founder, listed: settings.membership.names },
    isMember: (peer) => hasMember(history.current, peer) || history.current.removed.has(peer),
  })
}

/** Returns the valid names of a stored run. */
export async function readNames(
  data: string,
  settings: SwarmSettings,
  membership: StoredMembership,
  history: RosterHistory,
): Promise<Map<PeerId, string>> {
  const book = emptyBook(settings, membership, history)
  for (const one of await readSignedNames(data)) book.add(one)
  return book.names()
}

export interface MemberNames {
  /** The signatures so far. The list grows. */
  readonly signed: readonly SignedName[]
  /** Takes a name that a member has sent. */
  hear(signed: SignedName): void
}

export interface MemberNamesOptions {
  readonly data: string
  readonly host: Host
  readonly name: string | undefined
  /** Receives the names of present and former members, and those in the settings. */
  readonly names: Map<PeerId, string>
  readonly log: Log
}

/** @param received the names that came with the roster */
export async function openMemberNames(
  { data, host, name, names, log }: MemberNamesOptions,
  settings: SwarmSettings,
  membership: StoredMembership,
  history: RosterHistory,
  received: readonly SignedName[],
): Promise<MemberNames> {
  const book = emptyBook(settings, membership, history)
  const file = fileIn(data)
  let saved = Promise.resolve()
  let clashing: PeerId[] = []
  const update = () => {
    names.clear()
    for (const entry of book.names()) names.set(...entry)
    for (const peer of book.clashing().filter((peer) => !clashing.includes(peer)))
      log.warn("a member has chosen another's name, and goes by its id until it starts with another --name", {
        peer,
      })
    clashing = book.clashing()
    if (book.signed.length === 0) return
    saved = file
      .write(book.signed)
      .catch(({ message }: Error) =>
        log.warn('the names of the members could not be saved', { reason: message }),
      )
  }
  const own = name === undefined ? [] : [signName(host.sign, membership.signed.roster, host.self, name)]
  for (const one of [...(await readSignedNames(data)), ...received, ...own]) book.add(one)
  update()
  if (name !== undefined && names.get(host.self) !== name)
    log.warn('another member has a name like this one; start again with another --name', { name })
  await saved
  return { signed: book.signed, hear: (one) => book.add(one) && update() }
}

/** The arguments of a suggested command reach to the end of its clause. */
const suggestedCommand = /\bmedoid'? (?:members|up|init|study|doctor) .*?(?=[.,;:] |$)/
const peerOutsideAddress = /(?<!\/)\b12D3KooW\w{44}/
const commandOrPeer = new RegExp(`${suggestedCommand.source}|${peerOutsideAddress.source}`, 'gm')

/** Writes each known name before its peer id, but leaves addresses and commands as users must paste them. */
export function withNames(text: string, names: ReadonlyMap<PeerId, string>): string {
  return text.replace(commandOrPeer, (match) => (names.has(match) ? `${names.get(match)} (${match})` : match))
}

/** Returns a log that names members in its messages, and adds the field `name` to a field with a member's id. */
export function logWithNames(log: Log, names: ReadonlyMap<PeerId, string>): Log {
  const at = (level: keyof Log) => (message: string, fields?: LogFields) => {
    const named = Object.entries(fields ?? {}).flatMap(([key, value]) =>
      names.has(`${value}`) ? [[key === 'peer' ? 'name' : `${key}Name`, names.get(`${value}`)]] : [],
    )
    log[level](withNames(message, names), fields && { ...Object.fromEntries(named), ...fields })
  }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}
