import { type Learner, wrapLearner } from '../learner.ts'

export interface Budget {
  /** The number of gradients that one charge pays for. */
  readonly steps: number
  /** Records the cost of `steps` more gradients. Returns false, and records nothing, if the run has no steps left. */
  charge(): boolean | Promise<boolean>
  /** Called after each gradient. Returns false if it has turned out to be unpaid, and cannot be paid for. */
  readonly settle?: (() => Promise<boolean>) | undefined
  /** Resolves when the learner can compute. Nothing is charged before. */
  readonly whenReady?: (() => Promise<void>) | undefined
}

/**
 * Returns a learner that computes only gradients that have been paid for. Once `charge` has refused, gradients are 0 and
 * `apply` does nothing, so that neither momentum nor weight decay moves the model. `load` still works.
 */
export function withBudget(learner: Learner, budget: Budget): Learner {
  let paid = 0
  let isSpent = false
  let lastPayment = Promise.resolve(true)
  const pay = async () => {
    if (paid === 0 && !isSpent) {
      await budget.whenReady?.()
      isSpent = !(await budget.charge())
      paid = budget.steps
    }
    paid -= 1
    return !isSpent
  }
  return wrapLearner(learner, {
    async gradient(options) {
      // A cancelled round can still be waiting for its charge when the next one begins.
      lastPayment = lastPayment.then(pay, pay)
      if (!(await lastPayment)) return new Float32Array(learner.dimension)
      const gradient = await learner.gradient(options)
      if ((await budget.settle?.()) !== false) return gradient
      isSpent = true
      return new Float32Array(learner.dimension)
    },
    apply: async (direction, step) => (isSpent ? undefined : learner.apply(direction, step)),
  })
}
