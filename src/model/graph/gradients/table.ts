/**
 * The gradient function of each operation, by name. Some operations, such as MaxPool, are not listed, because they
 * supply a custom gradient through `Recorder.withGradient`.
 */
import { elementwise } from './elementwise.ts'
import type { Gradients } from './gradient.ts'
import { normalisation } from './normalisation.ts'
import { products } from './products.ts'
import { rearranging } from './rearranging.ts'
import { reductions } from './reductions.ts'
import { windows } from './windows.ts'

export const gradients: Gradients = {
  ...elementwise,
  ...products,
  ...reductions,
  ...rearranging,
  ...windows,
  ...normalisation,
}
