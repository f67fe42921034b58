interface DeviationSettings {
  readonly agreement: { readonly sparseColumns?: 'auto' | boolean | undefined }
}

/** Returns these options of `combineSummaries`. */
export function deviationOptions(settings: DeviationSettings): {
  hasSpread: boolean
  hasSparseColumns: boolean
} {
  return {
    hasSpread: true,
    hasSparseColumns: Boolean(settings.agreement.sparseColumns),
  }
}
