interface Timer {
  readonly at: number
  readonly order: number
  readonly run: () => void
}

/** Simulated time: a binary heap of timers. */
export class Timers {
  now = 0
  #count = 0
  #heap: Timer[] = []

  after(ms: number, run: () => void): void {
    const timer = { at: this.now + ms, order: this.#count++, run }
    const heap = this.#heap
    let i = heap.push(timer) - 1
    for (let up = (i - 1) >> 1; i > 0 && isBefore(timer, heap[up] as Timer); i = up, up = (i - 1) >> 1)
      heap[i] = heap[up] as Timer
    heap[i] = timer
  }

  /** Runs the next timer. Returns false if there is none. */
  tick(): boolean {
    const heap = this.#heap
    const [first] = heap
    const last = heap.pop()
    if (first === undefined || last === undefined) return false
    if (heap.length > 0) {
      let i = 0
      for (let c = 1; c < heap.length; c = 2 * i + 1) {
        if (c + 1 < heap.length && isBefore(heap[c + 1] as Timer, heap[c] as Timer)) c++
        if (!isBefore(heap[c] as Timer, last)) break
        heap[i] = heap[c] as Timer
        i = c
      }
      heap[i] = last
    }
    this.now = first.at
    first.run()
    return true
  }
}

function isBefore(a: Timer, b: Timer): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order)
}
