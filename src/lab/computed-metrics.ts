/** Adds what medoid has computed from a script's labels and scores to the metrics that the script has reported. */

interface Reported<Value> {
  readonly loss: Value
  readonly accuracy: Value
  readonly metrics: Readonly<Record<string, number>>
}

/** medoid's `f1` becomes `macroF1`. In a table, readers would take it for the F1 score of the rare class. */
export function withComputedMetrics<Value>(
  reported: Reported<Value>,
  computed: Readonly<Record<string, number>> = {},
): Reported<Value | number> {
  const { accuracy = reported.accuracy, loss = reported.loss, f1, ...others } = computed
  return {
    loss,
    accuracy,
    metrics: {
      ...reported.metrics,
      ...others,
      ...(f1 !== undefined && { macroF1: reported.metrics.macroF1 ?? f1 }),
    },
  }
}
