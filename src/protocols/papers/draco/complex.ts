export interface ComplexVector {
  readonly re: Float64Array
  readonly im: Float64Array
}

export interface Complex {
  readonly re: number
  readonly im: number
}

export function complexVector(length: number): ComplexVector {
  return { re: new Float64Array(length), im: new Float64Array(length) }
}

export function vectorOf(values: readonly Complex[]): ComplexVector {
  return { re: Float64Array.from(values, ({ re }) => re), im: Float64Array.from(values, ({ im }) => im) }
}

export function complexAt({ re, im }: ComplexVector, i: number): Complex {
  return { re: re[i] ?? Number.NaN, im: im[i] ?? Number.NaN }
}

export function addComplex(a: Complex, b: Complex): Complex {
  return { re: a.re + b.re, im: a.im + b.im }
}

export function multiplyComplex(a: Complex, b: Complex): Complex {
  return { re: a.re * b.re - a.im * b.im, im: a.re * b.im + a.im * b.re }
}

/** Returns e^(2 pi i k/n). Reducing k modulo n first preserves the precision for large k. */
export function rootOfUnity(k: number, n: number): Complex {
  const angle = (2 * Math.PI * (((k % n) + n) % n)) / n
  return { re: Math.cos(angle), im: Math.sin(angle) }
}

export function magnitude({ re, im }: Complex): number {
  return Math.hypot(re, im)
}

export function complexNorm({ re, im }: ComplexVector): number {
  let sum = 0
  for (let i = 0; i < re.length; i++) sum += (re[i] as number) ** 2 + (im[i] as number) ** 2
  return Math.sqrt(sum)
}

/** Returns the sum of conj(a_i) b_i. */
export function innerProduct(a: ComplexVector, b: ComplexVector): Complex {
  let re = 0
  let im = 0
  for (let i = 0; i < a.re.length; i++) {
    const [x, y, u, v] = [a.re[i] as number, a.im[i] as number, b.re[i] as number, b.im[i] as number]
    re += x * u + y * v
    im += x * v - y * u
  }
  return { re, im }
}

export function addMultiple(target: ComplexVector, factor: Complex, vector: ComplexVector): void {
  for (let i = 0; i < target.re.length; i++) {
    const [x, y] = [vector.re[i] as number, vector.im[i] as number]
    target.re[i] = (target.re[i] as number) + factor.re * x - factor.im * y
    target.im[i] = (target.im[i] as number) + factor.re * y + factor.im * x
  }
}

/**
 * Returns the coefficients x, one for each column, that minimise |sum x_j column_j - target|. A column that is nearly a
 * combination of other columns gets the coefficient 0. "Nearly" means that its distance from their span is at most
 * `cutoff` times the length of the longest column. O(rows * columns^2).
 *
 * Gram-Schmidt with column pivoting. Each column is orthogonalised twice, which is enough for orthogonality to working
 * precision (Giraud, Langou, Rozloznik, "On the round-off error analysis of the Gram-Schmidt algorithm with
 * reorthogonalization", 2002).
 */
export function leastSquares(
  columns: readonly ComplexVector[],
  target: ComplexVector,
  cutoff: number,
): ComplexVector {
  const factors = factorise(columns, cutoff)
  const solution = complexVector(columns.length)
  // Back substitution.
  const remaining = factors.map(({ direction }) => innerProduct(direction, target))
  for (let k = factors.length - 1; k >= 0; k--) {
    const factor = factors[k] as Factor
    const { re, im } = remaining[k] as Complex
    const x = { re: re / factor.length, im: im / factor.length }
    solution.re[factor.column] = x.re
    solution.im[factor.column] = x.im
    for (const [j, component] of factor.components.entries()) {
      const [before, part] = [remaining[j] as Complex, multiplyComplex(component, x)]
      remaining[j] = { re: before.re - part.re, im: before.im - part.im }
    }
  }
  return solution
}

export function residual(
  columns: readonly ComplexVector[],
  target: ComplexVector,
  solution: ComplexVector,
): ComplexVector {
  const rest = { re: target.re.slice(), im: target.im.slice() }
  for (const [j, column] of columns.entries()) {
    const { re, im } = complexAt(solution, j)
    addMultiple(rest, { re: -re, im: -im }, column)
  }
  return rest
}

/** One column of a matrix, after Gram-Schmidt has processed it. */
interface Factor {
  /** The index of the column in the matrix. */
  readonly column: number
  /** The column, made orthogonal to all columns processed before it, and scaled to length 1. */
  readonly direction: ComplexVector
  /**
   * This column's entries of the matrix R in the QR decomposition: its components along the earlier orthogonal
   * directions.
   */
  readonly components: readonly Complex[]
  readonly length: number
}

function factorise(columns: readonly ComplexVector[], cutoff: number): readonly Factor[] {
  const factors: Factor[] = []
  const remaining = new Map(columns.map((column, j) => [j, { re: column.re.slice(), im: column.im.slice() }]))
  const components = columns.map((): Complex[] => [])
  let minLength = 0
  while (remaining.size > 0) {
    const [column, length] = longest(remaining)
    if (factors.length === 0) minLength = cutoff * length
    if (length <= minLength) break
    const vector = remaining.get(column) as ComplexVector
    remaining.delete(column)
    const direction = { re: vector.re.map((x) => x / length), im: vector.im.map((x) => x / length) }
    factors.push({ column, direction, components: components[column] ?? [], length })
    for (const [j, other] of remaining) {
      components[j]?.push(removeComponent(other, direction))
      for (const { direction } of factors) removeComponent(other, direction)
    }
  }
  return factors
}

function longest(vectors: ReadonlyMap<number, ComplexVector>): [index: number, length: number] {
  let best: [number, number] = [-1, -1]
  for (const [j, vector] of vectors) {
    const length = complexNorm(vector)
    if (length > best[1]) best = [j, length]
  }
  return best
}

/** Removes a vector's component along the unit vector `direction`, and returns this component. */
function removeComponent(vector: ComplexVector, direction: ComplexVector): Complex {
  const component = innerProduct(direction, vector)
  addMultiple(vector, { re: -component.re, im: -component.im }, direction)
  return component
}
