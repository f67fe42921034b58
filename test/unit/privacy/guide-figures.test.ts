/** The figures of docs/guides/privacy.md follow from the noise that the accountant chooses. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { calibrateNoise, type GaussianSteps, releasesOf } from '../../../src/privacy/accountant.ts'
import { pageOf, section, tableRows } from '../../harness/markdown.ts'

const promised = section(pageOf('docs/guides/privacy.md'), 'What is promised')
const delta = 1e-5
const falsePositives = 0.01

/** The releases of a run of `medoid init --private`. */
function releasesAt(epsilon: number): GaussianSteps[] {
  const [sampling, steps] = [0.1, 280]
  return releasesOf({ sampling, ...calibrateNoise({ epsilon, delta, sampling, steps }) }, steps)
}

/** The distribution of the privacy loss, for data with the patient. `masses[i]` lies at `(first + i) * spacing`. */
interface Losses {
  readonly first: number
  readonly masses: readonly number[]
}

function sumOf(a: Losses, b: Losses): Losses {
  const sum = new Float64Array(a.masses.length + b.masses.length - 1)
  for (const [i, left] of a.masses.entries())
    for (let j = 0; j < b.masses.length; j++) sum[i + j] = Number(sum[i + j]) + left * Number(b.masses[j])
  const matters = (mass: number) => mass > 1e-14
  const start = sum.findIndex(matters)
  return { first: a.first + b.first + start, masses: [...sum.slice(start, sum.findLastIndex(matters) + 1)] }
}

function repeated(losses: Losses, times: number): Losses {
  if (times === 1) return losses
  const half = repeated(losses, times >> 1)
  return times % 2 === 0 ? sumOf(half, half) : sumOf(sumOf(half, half), losses)
}

/** In the worst case, each of the patient's sampled rows shifts the sum by 1 in the same direction. */
function lossesOfStep({ sampling, noise }: GaussianSteps, rows: number, spacing: number): Losses {
  let shifts = [1]
  for (let row = 0; row < rows; row++)
    shifts = [...shifts, 0].map((mass, k) => mass * (1 - sampling) + (shifts[k - 1] ?? 0) * sampling)
  const density = (x: number) => Math.exp(-0.5 * (x / noise) ** 2) / (noise * Math.sqrt(2 * Math.PI))
  const width = noise / 500
  const masses = new Map<number, number>()
  for (let x = -8 * noise; x < rows + 8 * noise; x += width) {
    const withPatient = shifts.reduce((sum, mass, k) => sum + mass * density(x - k), 0)
    const place = Math.log(withPatient / density(x)) / spacing
    // Splitting the mass between two neighbours keeps the mean.
    for (const cell of [Math.floor(place), Math.floor(place) + 1])
      masses.set(cell, (masses.get(cell) ?? 0) + withPatient * width * (1 - Math.abs(place - cell)))
  }
  const [first, last] = [Math.min(...masses.keys()), Math.max(...masses.keys())]
  return { first, masses: Array.from({ length: last - first + 1 }, (_, i) => masses.get(first + i) ?? 0) }
}

/** Returns the losses of a whole run with their probabilities, the largest first. */
function lossesOfRun(epsilon: number, rows: number, noiseFactor = 1): { loss: number; mass: number }[] {
  const spacing = (epsilon * rows) / 1500
  const { first, masses } = releasesAt(epsilon)
    .map((part) => ({ ...part, noise: noiseFactor * part.noise }))
    .map((part) => repeated(lossesOfStep(part, rows, spacing), part.steps))
    .reduce(sumOf)
  return masses.map((mass, i) => ({ loss: (first + i) * spacing, mass })).reverse()
}

/** The best test accuses at the largest losses, until it has used up its false positives. */
function identifiedShare(epsilon: number): number {
  let [found, left] = [0, falsePositives]
  for (const { loss, mass } of lossesOfRun(epsilon, 1)) {
    const falseMass = Math.min(left, mass * Math.exp(-loss))
    found += falseMass * Math.exp(loss)
    left -= falseMass
  }
  return found
}

function epsilonOfPatient(rows: number, noiseFactor = 1): number {
  const losses = lossesOfRun(3, rows, noiseFactor)
  const deltaAt = (epsilon: number) =>
    losses.reduce((sum, { loss, mass }) => sum + mass * Math.max(0, -Math.expm1(epsilon - loss)), 0)
  let [low, high] = [0, 100]
  while (high - low > 1e-3)
    if (deltaAt((low + high) / 2) > delta) low = (low + high) / 2
    else high = (low + high) / 2
  return high
}

/** `written` must be `value`, rounded to as many decimals as it has. */
function assertRounded(written: string, value: number): void {
  const [number = ''] = written.split(' ')
  assert.equal(number, value.toFixed(number.split('.')[1]?.length ?? 0), `the exact value is ${value}`)
}

test('the shares of patients that a test can identify are those of the privacy loss distribution', () => {
  const rows = tableRows(promised)
  assert.equal(rows.length, 3)
  for (const [label = '', withAnySettings = '', withDefaults = ''] of rows) {
    const epsilon = Number.parseFloat(label)
    const bound = Math.exp(epsilon) * falsePositives + delta
    if (bound < 1) assertRounded(withAnySettings, 100 * bound)
    else assert.equal(withAnySettings, 'no useful bound')
    assertRounded(withDefaults, 100 * identifiedShare(epsilon))
  }
})

test('so are the epsilons of a patient with several rows', () => {
  const figures = [...promised.text.matchAll(/([\d.]+) for (?:a patient with\s+)?(\d+) rows/g)]
  assert.equal(figures.length, 3)
  for (const [, epsilon = '', rows] of figures) assertRounded(epsilon, epsilonOfPatient(Number(rows)))
})

test('the accountant errs on the safe side, by the share of noise that the reference states', () => {
  const [, percent] = /(\d+) % less noise/.exec(pageOf('src/privacy/README.md').text) ?? []
  const epsilonWithout = (percent: number) => epsilonOfPatient(1, 1 - percent / 100)
  assert.ok(epsilonWithout(Number(percent) - 0.5) < 3 && epsilonWithout(Number(percent) + 0.5) > 3)
})
