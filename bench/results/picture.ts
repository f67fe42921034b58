/** Draws the README's picture: a few learning curves, each with its name and result at its end. */
import { pointsOf, render } from '../../src/results/plots/charts.ts'
import { stylesOf } from '../../src/results/plots/series-styles.ts'
import type { Measurements, Seeds } from './measurements.ts'
import { signFlip } from './plan.ts'

const methods = { 'LEARN with MDA': 'learn-mda', 'plain averaging': 'fedavg', 'default protocol': 'default' }

interface MethodResult {
  readonly label: string
  readonly runs: Seeds
}

/** The least vertical distance between two labels, as an accuracy. */
const labelGap = 0.085

/** Protocols take different numbers of rounds, so x is a share of the run. A run that has diverged counts as 0. */
function curveOf({ label, runs }: MethodResult) {
  const curves = runs.map(({ result }) => new Map(result.curve))
  const rounds = [...new Set(curves.flatMap((curve) => [...curve.keys()]))]
  return pointsOf({
    name: label,
    x: rounds.map((round) => round / Math.max(...rounds)),
    seeds: curves.map((curve) => rounds.map((round) => curve.get(round) ?? 0)),
  })
}

function labelsOf(results: readonly MethodResult[]) {
  const labels = results.map((result) => {
    const mean = curveOf(result).at(-1)?.mean ?? 0
    return { series: result.label, x: 1, mean, text: `${result.label}: ${Math.round(100 * mean)} %` }
  })
  let ceiling = 1
  for (const label of labels.toSorted((a, b) => b.mean - a.mean)) {
    label.mean = Math.min(label.mean, ceiling)
    ceiling = label.mean - labelGap
  }
  return labels
}

export function drawPicture(measured: Measurements): Promise<string> {
  const results = Object.entries(methods).map(([label, method]) => ({
    label,
    runs: measured.of('five-sites', method, signFlip),
  }))
  const share = {
    type: 'quantitative',
    scale: { domain: [0, 1] },
    axis: { format: '%', values: [0, 0.5, 1], grid: false, labelFontSize: 13, titleFontSize: 13 },
  }
  const names = results.map(({ label }) => label)
  const colours = { domain: names, range: stylesOf(names).map(({ colour }) => colour) }
  return render(
    { title: 'One of five peers attacks' },
    {
      data: { values: results.flatMap(curveOf) },
      width: 480,
      height: 220,
      encoding: {
        x: { field: 'x', title: 'training progress', ...share },
        y: { field: 'mean', title: 'test accuracy', ...share },
        color: { field: 'series', type: 'nominal', scale: colours, legend: null },
      },
      layer: [
        { mark: { type: 'area', opacity: 0.2 }, encoding: { y: { field: 'low' }, y2: { field: 'high' } } },
        { mark: { type: 'line', strokeWidth: 3 } },
        {
          data: { values: labelsOf(results) },
          mark: { type: 'text', align: 'left', dx: 8, fontSize: 15, fontWeight: 'bold' },
          encoding: { text: { field: 'text' } },
        },
      ],
    },
  )
}
