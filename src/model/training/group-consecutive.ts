/** Divides a stream into groups of consecutive items, without reading a whole group into memory. */

export interface ConsecutiveItems<Item> {
  readonly first: Item
  /** The items of the group, including the first. Read all of them before you ask for the next group. */
  readonly all: AsyncIterable<Item>
}

/** Yields the groups of consecutive items that have the same key. */
export async function* groupConsecutive<Item>(
  items: AsyncIterable<Item>,
  keyOf: (item: Item) => string,
): AsyncGenerator<ConsecutiveItems<Item>> {
  const iterator = items[Symbol.asyncIterator]()
  let next = await iterator.next()
  async function* itemsWith(key: string) {
    for (; !next.done && keyOf(next.value) === key; next = await iterator.next()) yield next.value
  }
  while (!next.done) yield { first: next.value, all: itemsWith(keyOf(next.value)) }
}
