/** Samples the labels and scores of `evaluate` for this member's own daemon, which runs the label check. */
import type { ReportedLabels } from '../model/trainer/script-labels.ts'
import { guessScale, neutralScores, type ScoreScale } from '../util/score-scale.ts'
import type { Predictions } from './predictions.ts'

/** These keep a message within the daemon's limit. The Python client has the same. */
const maxClasses = 100
const maxRecords = 2000
const maxPerClass = 200

/** Returns the field `labelled`, with records of each class, so that a rare class is not lost. */
export function labelSampleOf(
  predictions: Predictions,
  names: readonly string[] | undefined,
  samples: number,
  scale: ScoreScale | undefined,
): ReportedLabels {
  const { labels, scores, width, isMask } = predictions
  const sizes = new Uint32Array(Math.max(2, width))
  for (const label of labels) if (label >= 0) sizes[label] = Number(sizes[label]) + 1

  const columns = mostFrequent(sizes)
  const occurring = columns.filter((label) => sizes[label] !== 0).length
  const most = Math.min(maxPerClass, Math.floor(maxRecords / occurring))
  // A single score belongs to class 1. Class 0 gets the threshold of the scale.
  const threshold = neutralScores[scale ?? guessScale(scores)]
  const rowOf = (record: number) =>
    width === 1
      ? [threshold, Number(scores[record])]
      : columns.map((column) => Number(scores[record * width + column]))

  const kept = evenlySpaced(labels, sizes, most)
    .map((record) => ({ label: columns.indexOf(Number(labels[record])), record }))
    .filter(({ label }) => label >= 0)
    .map(({ label, record }) => ({ label, row: rowOf(record) }))
    .filter(({ row }) => row.every(Number.isFinite))
  return {
    classes: columns.map((label) => names?.[label] ?? `${label}`),
    labels: kept.map(({ label }) => label),
    scores: kept.flatMap(({ row }) => row),
    masks: isMask,
    ...(isMask && { maskCounts: maskCountsOf(labels, samples) }),
  }
}

/** Returns the numbers of the classes that the check covers, in ascending order. */
function mostFrequent(sizes: Uint32Array): number[] {
  const bySize = [...sizes.keys()].sort((a, b) => Number(sizes[b]) - Number(sizes[a]))
  return bySize.slice(0, maxClasses).sort((a, b) => a - b)
}

/** Returns up to `most` records of each class. They are spread over all records, which may be sorted. */
function evenlySpaced(labels: Float64Array, sizes: Uint32Array, most: number): number[] {
  const seen = new Uint32Array(sizes.length)
  const records: number[] = []
  for (const [record, label] of labels.entries()) {
    if (label < 0) continue
    const before = Number(seen[label])
    const dueAfter = (count: number) => Math.floor((count * most) / Number(sizes[label]))
    if (dueAfter(before + 1) > dueAfter(before)) records.push(record)
    seen[label] = before + 1
  }
  return records
}

/** The number of masks in which each class occurs, the rarest first. Empty unless the samples divide the labels. */
function maskCountsOf(labels: Float64Array, samples: number): number[] {
  const pixels = labels.length / samples
  if (!Number.isInteger(pixels)) return []

  const counts = new Map<number, number>()
  for (let start = 0; start < labels.length; start += pixels)
    for (const label of new Set(labels.subarray(start, start + pixels)))
      if (label >= 0) counts.set(label, (counts.get(label) ?? 0) + 1)
  return [...counts.values()].sort((a, b) => a - b).slice(0, maxClasses)
}
