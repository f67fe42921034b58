/** Follows the run: receives the server's events, and connects again when the daemon restarts. */
import { useEffect, useState } from 'preact/hooks'
import type { RunContent, RunState } from '../../status/run-content.ts'
import type { PageHistory } from '../dashboard-history.ts'
import { mergePoints } from '../figures.ts'

export interface LiveRun extends PageHistory {
  readonly state?: RunState
  readonly isConnected: boolean
}

/**
 * The page reconnects at this interval to keep its memory bounded. On each connection, the server sends downsampled
 * curves, which replace all the points that the page has collected.
 */
const renewMs = 600_000

export function useLiveRun(): LiveRun {
  const [run, setRun] = useState<LiveRun>({
    points: [],
    runs: [],
    pausesMs: [],
    isLive: true,
    isConnected: false,
  })
  useEffect(() => {
    let events: EventSource | undefined
    const connect = () => {
      events?.close()
      events = new EventSource('events')
      events.addEventListener('history', ({ data }) => {
        const history = JSON.parse(data) as PageHistory
        setRun((before) => ({ ...before, ...history, current: history.current, isConnected: true }))
      })
      events.addEventListener('update', ({ data }) => {
        const { state, points } = JSON.parse(data) as RunContent
        setRun((before) => ({
          ...before,
          state,
          points: points.length === 0 ? before.points : mergePoints([...before.points, ...points]),
        }))
      })
      events.addEventListener('error', () => setRun((before) => ({ ...before, isConnected: false })))
    }
    connect()
    const timer = setInterval(connect, renewMs)
    return () => {
      clearInterval(timer)
      events?.close()
    }
  }, [])
  return run
}

/** Loads a recorded run from the server. Returns undefined if `id` is undefined or the server has not answered yet. */
export function useRecordedRun(id: number | undefined, isConnected: boolean): RunContent | undefined {
  const [loaded, setLoaded] = useState<RunContent & { readonly id: number }>()
  useEffect(() => {
    if (id === undefined || !isConnected) return
    const stop = new AbortController()
    fetch(`runs/${id}`, { signal: stop.signal })
      .then(async (response) => setLoaded({ id, ...((await response.json()) as RunContent) }))
      // The page says that the connection is lost, and asks again when it is back.
      .catch(() => {})
    return () => stop.abort()
  }, [id, isConnected])
  return loaded?.id === id ? loaded : undefined
}
