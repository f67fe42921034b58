/**
 * The names of members. Each has a signature over the founder's roster, the peer id and the name. The signatures stand
 * beside the roster, because a name can come after the roster is signed.
 *
 * The founder signs the names of its roster's members, and admits no two that look alike. A member that gets no name
 * from the founder, such as one that was added by a vote, signs its own. Of two such names that look alike,
 * that of the lower peer id counts, so all members decide alike.
 */
import * as z from 'zod'
import type { Sign } from '../../gossip/announcement.ts'
import { prefixes } from '../../gossip/wire.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { canonicalJson, toHex } from '../../util/digest.ts'
import { createVerifier } from '../identity.ts'
import { type Roster, rosterDigest } from './roster.ts'
import { peerIdSchema, signatureSchema } from './swarm-document.ts'

/** A name has no character that means something to a terminal, to HTML, to a CSV file or to a spreadsheet. */
export const nameRule =
  '1 to 32 Latin letters and digits that start with a letter, with single spaces, dots, dashes or underscores between them'

const plainLetters: Readonly<Record<string, string>> = {
  ...{ ø: 'o', Ø: 'O', ł: 'l', Ł: 'L', đ: 'd', Đ: 'D', ı: 'i' },
  ...{ ß: 'ss', æ: 'ae', Æ: 'AE', œ: 'oe', Œ: 'OE' },
}

/** Removes the accents of the letters of Latin-1 and Latin Extended-A. Every other character stays. */
const withoutAccents = (name: string) =>
  name.replace(/[À-ț]/g, (letter) => plainLetters[letter] ?? letter.normalize('NFD').charAt(0))

/** Whether two names differ only in case, accents, separators, or the shapes I l 1, O 0, rn m and vv w. */
export function lookAlike(a: string, b: string): boolean {
  const [one = '', other = ''] = [a, b].map((name) =>
    withoutAccents(name)
      .replace(/[ ._-]/g, '')
      .replace(/rn/gi, 'm')
      .replace(/vv/gi, 'w'),
  )
  // Letter by letter, because I looks like l, and yet "Site I" does not look like "Site L".
  const isAlike = (x: string, y: string) =>
    x.toLowerCase() === y.toLowerCase() || /[Il1]{2}|[Oo0]{2}/.test(x + y)
  return one.length === other.length && [...one].every((letter, i) => isAlike(letter, other.charAt(i)))
}

export const isName = (text: string): boolean =>
  text.length <= 32 &&
  /^[A-Za-z](?:(?:[ ._-]|\. )?[A-Za-z0-9])*$/.test(withoutAccents(text)) &&
  !lookAlike(text, 'this peer')

export const nameSchema = z.string().refine(isName)

/** Returns the name of another peer that looks like `name`, if there is one. */
export function findLookAlike(names: Iterable<readonly [PeerId, string]>, peer: PeerId, name: string) {
  return [...names].find(([other, taken]) => other !== peer && lookAlike(taken, name))?.[1]
}

export const signedNameSchema = z.object({ peer: peerIdSchema, name: nameSchema, signature: signatureSchema })
export type SignedName = z.infer<typeof signedNameSchema>

const nameBytes = (roster: Roster, peer: PeerId, name: string) =>
  Buffer.from(prefixes.name + canonicalJson({ roster: toHex(rosterDigest(roster)), peer, name }))

/** @param roster the roster that the founder signed */
export function signName(sign: Sign, roster: Roster, peer: PeerId, name: string): SignedName {
  return { peer, name, signature: Buffer.from(sign(nameBytes(roster, peer, name))).toString('base64') }
}

export interface NameBookOptions {
  readonly roster: Roster
  readonly founder: PeerId
  /** The names in the swarm's signed settings. */
  readonly listed?: Readonly<Record<PeerId, string>> | undefined
  /** Whether the peer is or was a member. */
  readonly isMember: (peer: PeerId) => boolean
}

/** The names that one member knows. No two of them look alike. */
export class NameBook {
  /** The valid signatures: at most the founder's and the member's own for each member. */
  readonly signed: SignedName[] = []
  readonly #options: NameBookOptions
  readonly #byFounder = new Map<PeerId, string>()
  readonly #bySelf = new Map<PeerId, string>()

  constructor(options: NameBookOptions) {
    this.#options = options
  }

  /** The settings come first, then the founder's signatures, then those of the members in the order of their ids. */
  names(): Map<PeerId, string> {
    const names = new Map(Object.entries(this.#options.listed ?? {}))
    for (const [peer, name] of [
      ...this.#byFounder,
      ...[...this.#bySelf].sort(([a], [b]) => (a < b ? -1 : 1)),
    ])
      if (!names.has(peer) && findLookAlike(names, peer, name) === undefined) names.set(peer, name)
    return names
  }

  /** The members whose own choice does not count, because another has such a name. */
  clashing(): PeerId[] {
    const names = this.names()
    return [...this.#bySelf.keys()].filter((peer) => !names.has(peer))
  }

  /** A first choice may clash with that of another member. Only the loser chooses again, and then a free name. */
  #mayChoose(peer: PeerId, name: string): boolean {
    const names = this.names()
    if (this.#bySelf.has(peer)) return !names.has(peer) && !findLookAlike(names, peer, name)
    return !findLookAlike([...Object.entries(this.#options.listed ?? {}), ...this.#byFounder], peer, name)
  }

  /** Returns whether the name was new, validly signed and allowed. */
  add(signed: SignedName): boolean {
    const { roster, founder, isMember } = this.#options
    const { peer, name, signature } = signed
    if (
      !isMember(peer) ||
      this.#byFounder.has(peer) ||
      this.signed.some((one) => one.signature === signature)
    )
      return false
    const isSignedBy = (signer: PeerId) =>
      createVerifier([{ peer: signer, role: '' }])(
        signer,
        nameBytes(roster, peer, name),
        Buffer.from(signature, 'base64'),
      ) === 'valid'
    if (roster.members.some((member) => member.peer === peer) && isSignedBy(founder))
      this.#byFounder.set(peer, name)
    else if (this.#mayChoose(peer, name) && isSignedBy(peer)) {
      if (this.#bySelf.has(peer))
        this.signed.splice(
          this.signed.findIndex((one) => one.peer === peer),
          1,
        )
      this.#bySelf.set(peer, name)
    } else return false
    this.signed.push(signed)
    return true
  }
}
