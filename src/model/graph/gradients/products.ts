/**
 * Gradients of matrix products. In the comments, Y is the product of A and B, and G is the gradient of the loss
 * with respect to Y. In the code, A is `u`, B is `v`, and G is `g`.
 */
import { floatOf, intOf, sizeOf, stringOf } from '../graph.ts'
import { broadcast, type Value } from '../shapes.ts'
import type { Gradients } from './gradient.ts'

export const products: Gradients = {
  // Y = A B: the gradient of A is G Bᵀ, and the gradient of B is Aᵀ G.
  MatMul: ({ b, g }, u, v) => {
    // Treat a vector on the left as a matrix with one row, and a vector on the right as a matrix with one
    // column.
    const left = u.shape.length === 1 ? b.reshape(u, [1, ...u.shape]) : u
    const right = v.shape.length === 1 ? b.reshape(v, [...v.shape, 1]) : v
    const [rows = 1, inner = 1] = left.shape.slice(-2)
    const columns = right.shape.at(-1) ?? 1
    const back = (ofLeft: Value | undefined, ofRight: Value | undefined) => [
      u === left
        ? ofLeft
        : ofLeft && b.sumTo(b.reshape(ofLeft, [...ofLeft.shape.slice(0, -2), inner]), u.shape),
      v === right
        ? ofRight
        : ofRight && b.sumTo(b.reshape(ofRight, [...ofRight.shape.slice(0, -2), inner]), v.shape),
    ]
    if (right.shape.length === 2) {
      // One large product is faster than many small products and their sum.
      const flat = b.reshape(left, [sizeOf(left.shape) / inner, inner])
      const slope = b.reshape(g, [sizeOf(left.shape) / inner, columns])
      return back(
        u.trained ? b.reshape(b.gemm(slope, right, { transB: true }), left.shape) : undefined,
        v.trained ? b.gemm(flat, slope, { transA: true }) : undefined,
      )
    }
    const batch = broadcast(left.shape.slice(0, -2), right.shape.slice(0, -2)) ?? []
    const slope = b.reshape(g, [...batch, rows, columns])
    return back(
      u.trained ? b.matMul(slope, b.transposeMatrix(right)) : undefined,
      v.trained ? b.matMul(b.transposeMatrix(left), slope) : undefined,
    )
  },

  // Y = α A B + β C, where A and B can be transposed first. For example, if Y = A Bᵀ, the gradient of A is G B
  // and the gradient of B is Gᵀ A.
  Gemm: ({ b, g, ...node }, u, v) => {
    const [transA, transB] = [intOf(node, 'transA', 0) === 1, intOf(node, 'transB', 0) === 1]
    const alpha = floatOf(node, 'alpha', 1)
    return [
      transA
        ? b.gemm(v, g, { transA: transB, transB: true, alpha })
        : b.gemm(g, v, { transB: !transB, alpha }),
      transB
        ? b.gemm(g, u, { transA: true, transB: transA, alpha })
        : b.gemm(u, g, { transA: !transA, alpha }),
      b.mul(g, floatOf(node, 'beta', 1)),
    ]
  },

  // Einsum multiplies its inputs and sums over axes. The gradient of an input is also an Einsum: of G and all other
  // inputs. To get its equation, swap the letters of this input with the letters of the result.
  Einsum: ({ b, g, inputs, ...node }) => {
    const [terms = '', result = ''] = stringOf(node, 'equation', '').split('->')
    const letters = terms.split(',')
    return inputs.map((input, index) => {
      if (input === undefined || !input.trained) return undefined
      const others = letters.toSpliced(index, 1)
      const wanted = letters[index] ?? ''
      // If a letter occurs only in this input, Einsum sums over its axis. So the gradient is constant along
      // this axis.
      const found = Array.from(wanted).filter((letter) =>
        [result, ...others].some((term) => term.includes(letter)),
      )
      const equation = `${[result, ...others].join()}->${found.join('')}`
      const factors = inputs.toSpliced(index, 1)
      const slope = b.one('Einsum', [g, ...factors], { equation: { string: equation } })
      const kept = Array.from(wanted, (letter, axis) =>
        found.includes(letter) ? (input.shape[axis] ?? 1) : 1,
      )
      return b.expand(b.reshape(slope, kept), input.shape)
    })
  },
}
