import type { Mesh } from '../../messaging/mesh.ts'
import type { Lifetime } from '../../util/cleanup.ts'
import type { StatusTracker } from './status-tracker.ts'

/** Tells the tracker which members are connected, until the lifetime ends. A member that is stopping misses nobody. */
export function trackPresence(tracker: StatusTracker, mesh: Mesh, { cleanup, signal }: Lifetime): void {
  const stop = new AbortController()
  const watch = async () => {
    for await (const peers of mesh.presence({ signal: stop.signal }))
      if (!signal.aborted) tracker.setPresent(peers)
  }
  const watching = watch()
  cleanup.add(async () => {
    stop.abort()
    await watching
  })
}
