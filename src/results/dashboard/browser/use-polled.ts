/** Keeps a JSON resource of the server up to date. */
import { useEffect, useState } from 'preact/hooks'

export interface Polled<T> {
  /** The last answer. It stays when a later request fails. */
  readonly value?: T
  /** Why the last request failed. */
  readonly error?: string | undefined
  /** Counts the changes of `value`. */
  readonly version: number
}

/** A peer records its run at this interval, so more requests would show nothing new. */
const pauseMs = 5000

export function usePolled<T>(url: string): Polled<T> {
  const [polled, setPolled] = useState<Polled<T> & { readonly url: string }>({ url, version: 0 })
  useEffect(() => {
    const stop = new AbortController()
    let timer: number | undefined
    let latest: Polled<T> = { version: 0 }
    let latestText: string | undefined
    const poll = async () => {
      const { isOk, text, value } = await fetchJson(url, stop.signal)
      if (stop.signal.aborted) return
      if (isOk && text !== latestText) {
        latest = { value: value as T, version: latest.version + 1 }
        latestText = text
      }
      setPolled({ ...latest, url, error: isOk ? undefined : text })
      timer = setTimeout(poll, pauseMs)
    }
    void poll()
    return () => {
      stop.abort()
      clearTimeout(timer)
    }
  }, [url])
  return polled.url === url ? polled : { version: 0 }
}

/** An answer that was cut off counts as no connection. */
async function fetchJson(url: string, signal: AbortSignal) {
  try {
    const response = await fetch(url, { signal })
    const text = await response.text()
    return { isOk: response.ok, text, value: response.ok ? (JSON.parse(text) as unknown) : undefined }
  } catch {
    return { isOk: false, text: 'No connection. Trying again.', value: undefined }
  }
}
