/** Means and standard deviations that are equal at all members. src/model/trainer/README.md has the exchange. */

import { readFile } from 'node:fs/promises'
import { type ColumnMoments, type Features, type Statistics, summariseColumns } from './column-moments.ts'
import { DaemonLink } from './daemon-link.ts'
import { phase } from './environment.ts'
import { badValueError, someOf } from './errors.ts'
import { say, warn } from './output.ts'
import { noteReturnedStatistics } from './statistics-watch.ts'
import { guardTrial } from './write-guard.ts'

let own: ColumnMoments | undefined
let hasJoined = false

const callOnce =
  'Await it once, before medoid.join, and use its result for all samples. Pass a target as a further column'

/**
 * Resolves with means and standard deviations that are equal at all members. Await it once, before `join`.
 *
 * Until the members have agreed, the call ends the script, and medoid starts it again. Without medoid and in `doctor`,
 * the result describes `features`, so a program that predicts must call `loadStatistics` instead. To scale a target too,
 * pass it as the last column.
 *
 * @param features this member's training samples, one in each row: a tensor, or a list of lists of numbers. NaN, null
 *   and undefined count as missing. The other members learn the mean and the deviation of each column that has at least
 *   ten values.
 * @param columns the names of the columns, which must be equal at all members
 * @throws CLIENT_BAD_VALUE, CLIENT_GPU_FAILED
 */
export async function commonStatistics(features: Features, columns?: readonly string[]): Promise<Statistics> {
  const summary = await summariseColumns(features, columns)
  const { MEDOID_SOCKET: socket, MEDOID_STATISTICS: source } = process.env
  const isUntimely = own !== undefined || hasJoined
  if (!socket) {
    if (isUntimely)
      warn(`The script calls commonStatistics twice, or too late, which fails in a swarm. ${callOnce}.`)
    own = summary
    return noted({ mean: summary.mean, std: summary.std.map((deviation) => deviation || 1) })
  }

  if (isUntimely) throw badValueError('The script calls commonStatistics twice, or too late', callOnce)
  if (!source)
    throw badValueError(
      'commonStatistics needs the variable MEDOID_STATISTICS',
      'Upgrade medoid to 0.5.0 or later',
    )
  own = summary
  if (source === 'unknown') await askForStatistics(socket, summary)

  const common: ColumnMoments = JSON.parse(await readFile(source, 'utf8'))
  if (JSON.stringify(common.columns) !== JSON.stringify(summary.columns))
    throw badValueError(
      'The columns have changed during the run',
      `Pass those that ${source} lists, in that order`,
    )
  const statistics = { mean: common.mean, std: common.std }
  if (phase !== 'doctor') return noted(statistics)
  guardTrial(() => hasJoined)
  return statistics
}

function noted(statistics: Statistics): Statistics {
  noteReturnedStatistics(statistics)
  return statistics
}

/** Never returns, because medoid kills the script. */
async function askForStatistics(socket: string, statistics: ColumnMoments): Promise<never> {
  const constant = statistics.columns.filter((_, i) => statistics.std[i] === 0)
  if (constant.length > 0) say(`These columns are empty or constant at this member: ${someOf(constant)}.`)

  const link = await DaemonLink.open(socket)
  link.write({ kind: 'wants-statistics', statistics })
  await link.read().catch(() => {})
  process.exit(1)
}

/** Returns the field `statistics` of `hello`. After this, a call of `commonStatistics` comes too late. */
export function statisticsForHello(): ColumnMoments | undefined {
  hasJoined = true
  return own
}
