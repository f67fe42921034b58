/** The reader from which docs/reference gets its text refuses a declaration without a doc comment. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constantComment, memberComments } from '../../scripts/reference/doc-comments.ts'

const path = 'test/repository/doc-comments.test.ts'

export const example = {
  /**
   * The first paragraph, with
   * [a link](docs/guides/data.md#numbers).
   *
   * A detail.
   *
   * @param size The size,
   *   in bytes
   */
  documented: {
    nested: 1,
  },
  bare: 2,
}

test('a comment gives its first paragraph, with links from docs/reference, and its parameters', () => {
  assert.deepEqual(memberComments(path, 'example', ['documented', 'nested']), [
    {
      name: 'documented',
      summary: 'The first paragraph, with [a link](../guides/data.md#numbers).',
      parameters: new Map([['size', 'The size, in bytes']]),
    },
  ])
})

test('a member or a constant without a comment does not get an earlier one', () => {
  assert.throws(() => memberComments(path, 'example'), /test\.ts:21: write a doc comment above bare\./)
  assert.throws(() => constantComment(path, 'example'), /write a doc comment above example\./)
  assert.throws(() => constantComment(path, 'absent'), /does not declare absent/)
})
