import type { Mesh } from '../../messaging/mesh.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import type { StatusTracker } from './status-tracker.ts'

/** Tells the tracker which members are connected, until `cleanup` runs. */
export function trackPresence(tracker: StatusTracker, mesh: Mesh, cleanup: Cleanup): void {
  const stop = new AbortController()
  const watch = async () => {
    for await (const peers of mesh.presence({ signal: stop.signal })) tracker.setPresent(peers)
  }
  const watching = watch()
  cleanup.add(async () => {
    stop.abort()
    await watching
  })
}
