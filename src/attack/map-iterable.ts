/** Maps an asynchronous iterable. Unlike a generator, it passes `return` on while a call of `next` is waiting. */
export function mapIterable<From, To>(
  source: AsyncIterable<From>,
  map: (item: From) => To,
): AsyncIterable<To> {
  return {
    [Symbol.asyncIterator]() {
      const iterator = source[Symbol.asyncIterator]()
      return {
        next: () =>
          iterator.next().then((step) => (step.done ? step : { done: false, value: map(step.value) })),
        async return(value) {
          await iterator.return?.()
          return { done: true, value }
        },
      }
    },
  }
}
