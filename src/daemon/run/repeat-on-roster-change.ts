import type { Cleanup } from '../../util/cleanup.ts'
import { rosterChanged } from '../membership/roster-service.ts'

/**
 * Calls `takePart` until it ends without being interrupted by a roster change.
 *
 * - After a change, members skip a block only if they stopped in different rounds and a required member stays silent.
 * - Under `learn` and `monna`, a new member only receives during its first block. If too few members remain without it,
 *   all skip the rest of that block.
 * - A change after the last round makes finished members repeat that round, because slower ones may need them. They
 *   keep their model, and give up if too few take part within `limits.lingerMs`.
 *
 * @throws DAEMON_REMOVED
 */
export async function repeatOnRosterChange<T>(
  run: { readonly peer: { readonly signal: AbortSignal }; readonly termCleanup: Cleanup },
  takePart: () => Promise<T>,
): Promise<T> {
  for (;;) {
    run.peer.signal.throwIfAborted()
    try {
      return await takePart()
    } catch (error) {
      if (error !== rosterChanged) throw error
    }
    await run.termCleanup.run()
  }
}
