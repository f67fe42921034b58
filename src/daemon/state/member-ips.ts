/**
 * Saves the IP address from which each member last connected, so that members can reconnect after this peer restarts.
 *
 * During a flood of connections, this peer may refuse unknown addresses (`peer/base/work-budget.ts`). Without the saved
 * addresses, it would refuse its members too.
 */

import * as z from 'zod'
import type { WorkBudget } from '../../peer/base/work-budget.ts'
import { peerIdSchema } from '../../peer/membership/swarm-document.ts'
import { jsonFile } from './stored-file.ts'

/**
 * The minimum time between two writes of the members' IP addresses. Without it, a member could force constant writes by
 * changing its address.
 */
const saveIntervalMs = 5_000

/**
 * Restores the members' saved IP addresses, and from then on saves changes periodically. Returns a function that saves
 * once more and stops.
 *
 * @param data the state directory
 * @param work the rate limiter, which needs the addresses to tell members from strangers
 */
export async function keepMemberIps(data: string, work: WorkBudget): Promise<() => Promise<void>> {
  const file = jsonFile(data, 'member-ips.json', z.record(peerIdSchema, z.string()))
  const stored = (await file.read().catch(() => undefined)) ?? {}
  work.expectMembersAt(stored)
  let saved = JSON.stringify(stored)
  let saving = Promise.resolve()
  const write = async () => {
    const ips = work.memberAddresses()
    // Before the roster is known, nobody is a member.
    if (Object.keys(ips).length === 0 || JSON.stringify(ips) === saved) return
    await file.write(ips)
    saved = JSON.stringify(ips)
  }
  // A failed write must not end the peer. The next one tries again.
  const save = () => (saving = saving.then(write).catch(() => {}))
  const timer = setInterval(save, saveIntervalMs).unref()
  return () => {
    clearInterval(timer)
    return save()
  }
}
