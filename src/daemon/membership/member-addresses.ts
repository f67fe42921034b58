/**
 * Keeps the addresses that this peer has learned since its admission: from the members themselves, and from `--join`.
 * So a member that has moved is found after a restart too. A wrong address only costs a dial, because each names its key.
 */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import { isPeerId } from '../../peer/identity.ts'
import { maxAddresses } from '../../peer/limits/network.ts'
import type { AddressBook } from '../../peer/membership/admission-frames.ts'
import { peerIdSchema } from '../../peer/membership/swarm-document.ts'
import { dialableAddresses } from '../../peer/network/addresses.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import { jsonFile } from '../state/stored-file.ts'

/** The least time between two writes, so that a member cannot force writes by changing its address. */
const saveIntervalMs = 5_000

const fileIn = (data: string) => jsonFile(data, 'addresses.json', z.record(peerIdSchema, z.array(z.string())))

const readAddresses = async (data: string): Promise<AddressBook> =>
  (await fileIn(data)
    .read()
    .catch(() => undefined)) ?? {}

/** Returns all stored addresses of a member, the latest first. */
export async function storedAddresses(
  data: string,
  { addresses }: StoredMembership,
  peer: PeerId,
): Promise<string[]> {
  const learned = dialableAddresses(peer, (await readAddresses(data))[peer] ?? [], true)
  return [...new Set([...learned, ...(addresses[peer] ?? [])])]
}

/** Gives `host` the stored addresses, and returns them. */
export async function recallAddresses(data: string, { links }: Host): Promise<AddressBook> {
  const stored = await readAddresses(data)
  for (const [peer, texts] of Object.entries(stored))
    if (isPeerId(peer)) links.remember(peer, dialableAddresses(peer, texts, true))
  return stored
}

/**
 * Gives `host` the stored addresses, and saves new ones periodically. Returns a function that saves once more and stops.
 *
 * @param given multiaddrs from the operator of a returning member
 */
export async function keepAddresses(
  data: string,
  host: Host,
  given: readonly string[],
): Promise<() => Promise<void>> {
  const { links, gater, self } = host
  const stored = await recallAddresses(data, host)
  const byPeer = Map.groupBy(given, (text) => text.slice(text.lastIndexOf('/') + 1))
  for (const [peer, texts] of byPeer)
    if (isPeerId(peer)) links.remember(peer, dialableAddresses(peer, texts, true))
  const file = fileIn(data)
  let saved = JSON.stringify(stored)
  const write = async () => {
    if (gater.knowsMembers) links.remember(self, host.addresses().slice(0, maxAddresses))
    const book = Object.fromEntries(
      [...links.known].filter(([peer]) => !gater.knowsMembers || gater.isMember(peer)),
    )
    if (JSON.stringify(book) === saved) return
    await file.write(book)
    saved = JSON.stringify(book)
  }
  // A failed write must not end the peer. The next one tries again.
  const save = () => write().catch(() => {})
  await save()
  const timer = setInterval(save, saveIntervalMs).unref()
  return () => {
    clearInterval(timer)
    return save()
  }
}
