/** Reads a table of make-patients.ts. */
import { readFileSync } from 'node:fs'
import * as tf from '@tensorflow/tfjs'

/** Rough public figures for the columns. A site's own means would reveal its records. */
const centres = [60, 130, 200, 100, 75, 80]
const scales = [10, 20, 40, 20, 10, 15]

export interface Patients {
  readonly count: number
  /** One row of scaled values for each patient. */
  readonly xs: tf.Tensor2D
  /** One-hot rows: well or ill. */
  readonly ys: tf.Tensor2D
}

/** Reads the patients whose ids pass `keeps`. */
export function readPatients(file: string, keeps: (id: string) => boolean = () => true): Patients {
  const [, ...lines] = readFileSync(file, 'utf8').trim().split('\n')
  const rows = lines
    .map((line) => line.split(','))
    .filter(([id = '']) => keeps(id))
    .map(([, ...values]) => values.map(Number))
  return {
    count: rows.length,
    xs: tf.tidy(() =>
      tf.div(
        tf.sub(
          rows.map((row) => row.slice(0, -1)),
          centres,
        ),
        scales,
      ),
    ),
    ys: tf.tensor2d(rows.map((row) => (row.at(-1) === 1 ? [0, 1] : [1, 0]))),
  }
}
