/** The output of the demo: a live table of its peers, the result, and the file of `--report`. */

import type { DaemonReport, DaemonStatus } from '../daemon/status.ts'
import { modelShape, readModel } from '../model/model-file.ts'
import type { DemoPeer } from './demo-peers.ts'
import { describeActivity } from './progress-line.ts'

export interface DemoReport {
  readonly swarm: {
    readonly n: number
    readonly f: number
    readonly rule: string
    readonly modelRule: string
    readonly protocol: string
    readonly steps: number
    readonly model: string
  }
  readonly seconds: number
  /** The largest distance between two honest models, divided by their mean norm; null if training diverged. */
  readonly spread: number | null
  readonly peers: readonly DemoPeerReport[]
}

export interface DemoPeerReport {
  readonly peer: string
  readonly pid: number
  readonly honest: boolean
  readonly attack: string | null
  /** The last measured accuracy on all test images; null for an attacker. */
  readonly accuracy: number | null
  readonly steps: number
  readonly bytesIn: number
  readonly bytesOut: number
  readonly rssBytes: number
  /** The median duration of a step; 0 if the peer was stopped before it wrote a report. */
  readonly stepMs: number
}

/** A peer's report, or its last status if the peer was stopped before it wrote a report. */
export type FinalStatus = DaemonStatus & Partial<Pick<DaemonReport, 'stepMs' | 'modelPath' | 'failure'>>

export function reportPeer({ attack }: DemoPeer, ending: FinalStatus): DemoPeerReport {
  const { peer, pid, evaluation, step, bytesIn, bytesOut, rssBytes, stepMs = [] } = ending
  return {
    peer,
    pid,
    honest: attack === undefined,
    attack: ending.attack ?? null,
    accuracy: evaluation?.accuracy ?? null,
    steps: step,
    bytesIn,
    bytesOut,
    rssBytes,
    stepMs: median(stepMs),
  }
}

/**
 * Returns the largest distance between two honest models, divided by the mean norm of the honest models; null if an
 * honest peer saved no model.
 */
export async function modelSpread(endings: readonly FinalStatus[], model: string): Promise<number | null> {
  const paths = endings.filter(({ attack }) => attack === undefined).map(({ modelPath }) => modelPath)
  const models: Float32Array[] = []
  for (const path of paths) {
    if (path === undefined) return null
    models.push((await readModel(path, modelShape(model))).parameters)
  }
  const distances = models.flatMap((one, i) => models.slice(i + 1).map((other) => distance(one, other)))
  const norms = models.map((vector) => distance(vector, new Float32Array(vector.length)))
  return Math.max(0, ...distances) / (norms.reduce((sum, norm) => sum + norm, 0) / norms.length)
}

export function resultLines(peers: readonly DemoPeer[], report: DemoReport): string[] {
  const megabytes = (bytes: number) => `${(bytes / 1e6).toFixed(1)} MB`
  return [
    '',
    ...report.peers.map((row, i) => {
      const result = row.accuracy === null ? notMeasured(row) : `accuracy ${row.accuracy.toFixed(4)}`
      const role = row.attack ?? 'honest'
      const step = `${row.stepMs.toFixed(0)} ms a step`
      return `${peers[i]?.name.padEnd(8)} ${role.padEnd(22)} ${result.padEnd(16)} sent ${megabytes(row.bytesOut)}, ${step}`
    }),
    '',
    resultSentence(report),
  ]
}

const notMeasured = ({ honest }: DemoPeerReport) => (honest ? 'not measured' : 'attacker')

/** Returns the last line of the output: the result of the demo in one sentence. */
export function resultSentence({ swarm, spread, peers, seconds }: DemoReport): string {
  const attacks = peers.flatMap(({ attack }) => (attack === null ? [] : [attack]))
  const accuracies = peers.flatMap(({ accuracy }) => (accuracy === null ? [] : [accuracy]))
  const [worst, best] = [Math.min(...accuracies), Math.max(...accuracies)]
  const who =
    attacks.length === 0
      ? `All ${swarm.n} peers were honest`
      : `${attacks.length} of ${swarm.n} peers attacked (${attacks.join(', ')})`
  const range = worst === best ? worst.toFixed(4) : `${worst.toFixed(4)} to ${best.toFixed(4)}`
  const rules = `with ${swarm.rule} on gradients and ${swarm.modelRule} on models`
  const got = `${accuracies.length} honest peers got ${range} of the test images right`
  const took = `${Math.max(...peers.map(({ steps }) => steps))} steps in ${seconds.toFixed(0)} s`
  if (spread === null)
    return `${who}; ${rules}, learning diverged after ${took}; when last measured, the ${got}.`
  const apart = spread === 0 ? 'are equal' : `differ by ${(100 * spread).toPrecision(2)} % of their norm`
  return `${who}; ${rules}, the ${got} after ${took}, and their models ${apart}.`
}

function distance(a: Float32Array, b: Float32Array): number {
  let sum = 0
  for (let k = 0; k < a.length; k++) sum += ((a[k] ?? 0) - (b[k] ?? 0)) ** 2
  return Math.sqrt(sum)
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.floor(sorted.length / 2)] ?? 0
}

const columnWidths = [8, 24, 12, 10, 46] as const

export function statusTable(
  peers: readonly DemoPeer[],
  statuses: readonly (DaemonStatus | undefined)[],
): string[] {
  return [
    row('peer', 'role', 'step', 'spread', 'doing'),
    ...peers.map(({ name, attack = 'honest' }, i) => {
      const status = statuses[i]
      if (status === undefined) return row(name, attack, '', '', 'starting or ended')
      const { step, swarm, model } = status
      const spread = model === undefined ? '' : (model.after ?? model.before).toPrecision(3)
      return row(name, attack, `${step}/${swarm.steps}`, spread, describeActivity(status))
    }),
  ]
}

/** Returns the status of all peers as one line. Used where the live table cannot be redrawn, as in a log file. */
export function statusSummary(statuses: readonly (DaemonStatus | undefined)[]): string {
  const present = statuses.filter((status) => status !== undefined)
  const steps = present.map(({ step }) => step)
  const doing = present[0] === undefined ? 'starting' : describeActivity(present[0])
  const total = present[0]?.swarm.steps ?? 0
  const [slowest, fastest] = [Math.min(...steps, total), Math.max(...steps, 0)]
  const progress = slowest === fastest ? `step ${slowest}` : `steps ${slowest} to ${fastest}`
  return `${present.length} of ${statuses.length} peers up, ${progress} of ${total} | ${doing}`
}

function row(...cells: readonly string[]): string {
  return cells.map((cell, i) => cell.slice(0, columnWidths[i]).padEnd(columnWidths[i] ?? 0)).join(' ')
}
