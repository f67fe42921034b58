/** Returns a function that runs each `work` once all earlier work has ended, also if that has failed. */
export function takingTurns(): <T>(work: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve()
  return (work) => {
    const result = last.then(work)
    last = result.then(
      () => {},
      () => {},
    )
    return result
  }
}
