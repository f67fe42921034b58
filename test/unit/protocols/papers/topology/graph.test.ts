/** Graphs: simple, undirected, connected, reproducible, and with the requested degrees. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createGraph, graphKinds, isConnected } from '../../../../../src/protocols/papers/topology/graph.ts'

const sizes = Array.from({ length: 40 }, (_, i) => i + 1)
const degreesOf = (graph: readonly (readonly number[])[]) => graph.map(({ length }) => length)

test('every graph of every size is simple, undirected and connected', () => {
  for (const kind of graphKinds)
    for (const n of sizes) {
      const graph = createGraph(kind, n, { degree: 3, seed: n })
      const name = `${kind}, n = ${n}`
      assert.equal(graph.length, n)
      assert.ok(isConnected(graph), name)
      for (const [i, neighbours] of graph.entries()) {
        assert.deepEqual(
          neighbours,
          [...new Set(neighbours)].sort((a, b) => a - b),
          name,
        )
        assert.ok(!neighbours.includes(i), name)
        for (const j of neighbours) assert.ok(graph[j]?.includes(i), `${name}: ${i} and ${j}`)
      }
    }
})

test('each position has two neighbours in a ring, four in a torus, and all others in the complete graph', () => {
  assert.deepEqual(new Set(degreesOf(createGraph('ring', 9))), new Set([2]))
  assert.deepEqual(createGraph('ring', 4), [
    [1, 3],
    [0, 2],
    [1, 3],
    [0, 2],
  ])
  assert.deepEqual(new Set(degreesOf(createGraph('torus', 12))), new Set([4]))
  // 3 rows of 4. The neighbours of position 0 are 8 above, 4 below, 3 to the left and 1 to the right.
  assert.deepEqual(createGraph('torus', 12)[0], [1, 3, 4, 8])
  assert.deepEqual(createGraph('torus', 7), createGraph('ring', 7))
  assert.deepEqual(new Set(degreesOf(createGraph('complete', 5))), new Set([4]))
})

test('a random graph has the requested degree; if n and degree are odd, one position has one more neighbour', () => {
  for (const n of [6, 7, 12, 25, 40])
    for (const degree of [2, 3, 4])
      for (let seed = 1; seed <= 20; seed++) {
        const degrees = degreesOf(createGraph('random', n, { degree, seed }))
        const larger = degrees.filter((one) => one === degree + 1).length
        assert.equal(larger, (n * degree) % 2, `n = ${n}, degree ${degree}, seed ${seed}`)
        assert.equal(degrees.filter((one) => one === degree).length, n - larger)
      }
  assert.deepEqual(createGraph('random', 5, { degree: 9 }), createGraph('complete', 5))
})

test('the seed determines the random graph', () => {
  const texts = Array.from({ length: 20 }, (_, seed) => JSON.stringify(createGraph('random', 20, { seed })))
  assert.equal(new Set(texts).size, texts.length)
  assert.equal(JSON.stringify(createGraph('random', 20, { seed: 7 })), texts[7])
})

test('a graph with two components is not connected', () => {
  assert.ok(!isConnected([[1], [0], [3], [2]]))
})
