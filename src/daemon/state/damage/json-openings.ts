/** How medoid's JSON files begin. That tells a damaged one from a user's file of the same name. */
import { checksumLength } from '../../../util/checksums/blank-checksum.ts'
import { checksumOpening } from '../../../util/checksums/json-checksum.ts'
import type { StateFileName } from '../state-files.ts'

const byPeer = '{"12D3KooW'
const ofRun = '{"run":"'

/**
 * The files without a checksum. People edit `options.json`, and `lock` lasts for one start. In the others, earlier
 * releases refuse a further field, and the content is signed or a wrong value does little harm.
 */
const plainOpenings: Partial<Record<StateFileName, string>> = {
  'options.json': '{\n  "network": {\n    "listen"',
  lock: '{"pid":',
  'addresses.json': byPeer,
  'medoid-addresses.json': byPeer,
  'member-ips.json': byPeer,
  'changes.json': '{\n  "run": "',
  'names.json': '[\n  {\n    "peer": "',
  'end.json': ofRun,
  'patience.json': ofRun,
}

export const hasChecksumField = (name: StateFileName): boolean => plainOpenings[name] === undefined

/** Allows for one wrong character and a missing end. A crash can leave zeros, and the files of 0.7.0 begin with blanks. */
export function beginsAsOwn(name: StateFileName, text: string): boolean {
  const opening = plainOpenings[name] ?? checksumOpening
  const wrong = [...text.slice(0, opening.length)].filter((character, i) => character !== opening[i])
  return wrong.length <= 1 || text.slice(0, checksumLength).replace(/[ \t\0]/g, '').length <= 1
}
