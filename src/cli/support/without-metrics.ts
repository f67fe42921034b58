/** Keeps a private member's results out of its pack. They are measured on its records, and have no noise. */
import type { ShownStatus } from '../swarm/shown-status.ts'

export function statusWithoutMetrics(status: ShownStatus): ShownStatus {
  const { evaluation, verdictText, choice, labelCheck, labelCounts, pooledScores, comparisons, ...rest } =
    status
  return rest
}

/** The lines that only repeat the settings and the spent budget. */
const startupLine = /^\S+ info +(?:swarm|id|name|peer|listen|join|proof|privacy|ledger) {1,6}\S/

/** A number that is no round, and no part of a time, an address, a path or an id. */
const figure = /(?<![\w./:-]|\b(?:step|round)[ =])[-+]?\d+(?:[.,]\d+)*(?:e[-+]?\d+)?(?![\w/:-]|[.,]\d)/g

/** Results stand in many kinds of lines, so this hides all figures. */
export const lineWithoutFigures = (line: string): string =>
  startupLine.test(line) ? line : line.replace(figure, '#')
