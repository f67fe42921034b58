/**
 * Stores in a file the IP address from which each member last connected. While non-members flood this peer, it accepts
 * new sockets only from these addresses (`peer/work-budget.ts`). Without the file, a restart during a flood would lock
 * out the members that this peer cannot dial itself.
 */
import type { WorkBudget } from '../peer/work-budget.ts'
import { readMemberIps, writeMemberIps } from './state-directory.ts'

/**
 * The minimum time between two writes of the members' IP addresses. Without it, a member could force constant writes by
 * changing its address.
 */
const saveIntervalMs = 5_000

/**
 * Tells `work` the members' IP addresses from the state directory `data`, and periodically saves any changes. Returns a
 * function that stops the periodic saving, after one last save.
 */
export async function keepMemberIps(data: string, work: WorkBudget): Promise<() => Promise<void>> {
  const stored = await readMemberIps(data)
  work.expectMembersAt(stored)
  let saved = JSON.stringify(stored)
  let saving = Promise.resolve()
  const write = async () => {
    const ips = work.memberAddresses()
    // Before the roster is known, nobody is a member.
    if (Object.keys(ips).length === 0 || JSON.stringify(ips) === saved) return
    await writeMemberIps(data, ips)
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
