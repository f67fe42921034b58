/**
 * node:test follows every promise with an async hook, to know the suite of a new test and the test of an uncaught
 * error. That is over half the time of a simulation. So the runners turn the hook off while tests run. An uncaught error
 * still fails the run.
 */
import { type AsyncHook, createHook } from 'node:async_hooks'

const hooks: AsyncHook[] = []
let isNeeded = false

/** @param firstCall the first use of node:test in this process, which creates the hook */
export function capturePromiseHook(firstCall: () => void): void {
  const prototype: AsyncHook = Object.getPrototypeOf(createHook({}))
  const { enable } = prototype
  prototype.enable = function (this: AsyncHook) {
    hooks.push(this)
    return enable.call(this)
  }
  firstCall()
  prototype.enable = enable
}

export function pausePromiseHook(): void {
  if (!isNeeded) for (const hook of hooks) hook.disable()
}

export function resumePromiseHook(): void {
  for (const hook of hooks) hook.enable()
}

/** For a helper that calls the global `after` from within a running test. */
export function keepPromiseHook(): void {
  isNeeded = true
}
