/**
 * Keeps a thread from being ended within a call of ONNX Runtime's native binding. The binding then fails to return its
 * result, and aborts the whole process with an uncaught `Napi::Error`. Waiting costs no time, because Node.js cannot
 * interrupt such a call either.
 *
 * The thread counts a call before it reads the flag, and its parent sets the flag before it reads the count. So either
 * the parent waits for the call, or the call never begins.
 */
import { setTimeout } from 'node:timers/promises'
import type { Worker } from 'node:worker_threads'

/** The places in the memory that both threads share. */
const running = 0
const isEnding = 1

/** A thread that has run out of memory leaves its count behind, and an exiting process gets no event that says so. */
const maxExitWaitMs = 60_000

const longestTimerMs = 2 ** 31 - 1

export type NativeCallState = Int32Array<SharedArrayBuffer>

export function newNativeCallState(): NativeCallState {
  return new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT))
}

/** Undefined in a thread that no parent ends, such as the main thread. */
let ownState: NativeCallState | undefined

/** Call this in the worker thread, before its first native call. */
export function reportNativeCallsTo(state: NativeCallState): void {
  ownState = state
}

/** Makes a call of the native binding. If the parent is about to end this thread, the call never begins. */
export async function callNative<T>(call: () => T | Promise<T>): Promise<T> {
  const state = ownState
  if (state === undefined) return call()

  Atomics.add(state, running, 1)
  try {
    if (Atomics.load(state, isEnding) === 0) return await call()
  } finally {
    Atomics.sub(state, running, 1)
    Atomics.notify(state, running)
  }

  // An error would look like a failure of the engine, and the caller would try another one.
  for (;;) await setTimeout(longestTimerMs)
}

/** The states of the threads that have not ended yet. */
const liveThreads = new Set<NativeCallState>()

/**
 * Protects the native calls of `worker` from the exit of this process. Returns a function that resolves when the thread
 * may be ended.
 */
export function guardNativeCalls(worker: Worker, state: NativeCallState): () => Promise<void> {
  if (liveThreads.size === 0) process.on('exit', finishCallsBeforeExit)
  liveThreads.add(state)

  worker.once('exit', () => {
    liveThreads.delete(state)
    if (liveThreads.size === 0) process.off('exit', finishCallsBeforeExit)

    Atomics.store(state, running, 0)
    Atomics.notify(state, running)
  })
  return () => finishCalls(state)
}

async function finishCalls(state: NativeCallState): Promise<void> {
  Atomics.store(state, isEnding, 1)
  for (;;) {
    const count = Atomics.load(state, running)
    if (count === 0) return
    await Atomics.waitAsync(state, running, count).value
  }
}

function finishCallsBeforeExit(): void {
  for (const state of liveThreads) Atomics.store(state, isEnding, 1)

  for (const state of liveThreads)
    for (;;) {
      const count = Atomics.load(state, running)
      if (count === 0 || Atomics.wait(state, running, count, maxExitWaitMs) === 'timed-out') break
    }
}
