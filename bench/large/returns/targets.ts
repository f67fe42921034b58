/** Compares a finished run with the benchmark's targets. */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Prediction } from './prediction.ts'
import type { Site } from './site.ts'

export interface Incident {
  readonly name: string
  readonly site: Site
  /** The round in which it began. */
  readonly round: number
  readonly downloads: boolean
}

export interface FinishedRun {
  /** Has had no accident. */
  readonly founder: Site
  readonly sites: readonly Site[]
  readonly incidents: readonly Incident[]
  readonly prediction: Prediction
  readonly isStreaming: boolean
  /** The number of sites whose record and model `medoid verify` accepts. */
  readonly verified: number
}

export interface Target {
  readonly figure: string
  readonly value: number
  readonly target: string
  readonly met: boolean
}

function within(figure: string, value: number, least: number, most = least): Target {
  const bounded = least === most ? `${most}` : `${least} to ${most}`
  const target = Number.isFinite(least) ? bounded : `at most ${most}`
  return { figure, value: Number(value.toPrecision(3)), target, met: value >= least && value <= most }
}

const atMost = (figure: string, value: number, most: number) =>
  within(figure, value, Number.NEGATIVE_INFINITY, most)

/** Leaves out the header, whose metadata differ between members. */
export function digestOfWeights({ data }: Site): string {
  const file = readFileSync(join(data, 'model.safetensors'))
  return createHash('sha256')
    .update(file.subarray(8 + file.readUInt32LE(0)))
    .digest('hex')
}

function judgeIncident({ name, site, round }: Incident, { founder, prediction }: FinishedRun): Target[] {
  const attended = founder.roundsWith(site)
  const missed = founder.step - round + 1 - attended.filter((step) => step >= round).length
  const isBack = attended.includes(founder.step)
  const usualBytes = (founder.traffic.received * attended.length) / founder.step
  return [
    atMost(`${name} in round ${round}: rounds missed`, isBack ? missed : Number.POSITIVE_INFINITY, 2),
    atMost(`${name}: copies beyond the updates`, (site.traffic.received - usualBytes) / prediction.copy, 3),
  ]
}

function judgeCost({ sites, incidents, prediction, isStreaming }: FinishedRun): Target[] {
  const most = (figure: (site: Site) => number) => Math.max(...sites.map(figure))
  const memory = most(({ peaks }) => peaks.memory)
  const downloads = incidents.filter((incident) => incident.downloads).length
  // A site downloads the model at most once, but one site may serve all downloads.
  const received = prediction.run + Math.min(1, downloads) * prediction.comeback
  const sent = prediction.run + downloads * prediction.comeback
  return [
    ...(isStreaming
      ? [atMost('peak memory less 300 MB, in copies', (memory - 300e6) / prediction.copy, 4)]
      : []),
    within('memory: predicted / peak', prediction.memory / memory, 1, 1.5),
    within('disk: predicted / peak', prediction.disk / most(({ peaks }) => peaks.disk), 1, 1.5),
    within('traffic: predicted / most received', received / most(({ traffic }) => traffic.received), 1, 1.5),
    atMost('traffic: most sent / predicted', most(({ traffic }) => traffic.sent) / sent, 1),
  ]
}

export function judgeRun(run: FinishedRun): Target[] {
  const { founder, sites, incidents, verified } = run
  const common = founder.startModels()
  const deviations = sites.flatMap((site) =>
    [...site.startModels()].filter(([round, checksum]) => checksum !== common.get(round)),
  )
  return [
    ...incidents.flatMap((incident) => judgeIncident(incident, run)),
    within('rounds that the founder has trained', common.size, founder.step),
    within("trainings from another model than the founder's", deviations.length, 0),
    within('final models', new Set(sites.map(digestOfWeights)).size, 1),
    within('records that verify', verified, sites.length),
    ...judgeCost(run),
  ]
}
