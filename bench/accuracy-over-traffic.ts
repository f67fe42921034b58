/**
 * Runs examples/accuracy-over-traffic.ts, and draws accuracy-over-traffic.svg.
 *
 *     npx node bench/accuracy-over-traffic.ts [directory for results]
 */
import { fileURLToPath } from 'node:url'
import { readDimension } from '../src/lab/runs/arm-learners.ts'
import { planOfArm, resolveArm } from '../src/lab/scenarios/resolve-arm.ts'
import { comparisonPresentation } from '../src/lab/sweeps/compare.ts'
import { readScenarioFile } from '../src/lab/sweeps/scenario-file.ts'
import { simulateScenario } from '../src/lab/sweeps/simulate.ts'
import type { Arm, RunResult, Scenario } from '../src/lab.ts'
import { drawLines, type Series } from '../src/results/plots/charts.ts'
import { Screen } from '../src/util/terminal/terminal.ts'

/**
 * The savings that two abstracts report against an average in every step, on other tasks: DiLoCo (Douillard et al.,
 * arXiv 2311.08105) and FedAvg (McMahan et al., AISTATS 2017).
 */
const reported = [
  { name: 'DiLoCo', factor: 500 },
  { name: 'FedAvg', factor: 100 },
  { name: 'FedAvg', factor: 10 },
]

/** Traffic is the protocol's cost of the steps so far. The last point includes a closing agreement. */
async function seriesOf({ number, label, settings }: Arm, results: readonly RunResult[]): Promise<Series> {
  const runs = results.filter(({ arm }) => arm === number)
  const resolved = resolveArm(settings)
  const plan = planOfArm(resolved, await readDimension(settings))
  const stepBytes = resolved.protocol.cost(plan, 1).bytes / plan.n
  const countedBytes = runs.reduce((sum, { work }) => sum + Number(work?.bytes), 0) / runs.length
  // The simulator does not count messages to attackers that run no protocol.
  const totalBytes = Math.max(countedBytes, settings.training.steps * stepBytes)
  const earlier = runs[0]?.curve.map(({ step }) => step * stepBytes) ?? []
  return {
    name: label,
    x: [...earlier, totalBytes].map((bytes) => bytes / 1e6),
    seeds: runs.map(({ curve, final }) => [...curve, final].map((point) => point?.accuracy ?? null)),
  }
}

async function files({ name, arms }: Scenario, results: readonly RunResult[]) {
  const series = await Promise.all(arms.map((arm) => seriesOf(arm, results)))
  const allReduce = series[arms.findIndex(({ settings }) => settings.agreement.protocol === 'allreduce')]
  const content = await drawLines({
    title: name,
    subtitle:
      'MNIST, 79,510 parameters, 7 members with uneven data, 280 gradients each. Attacked: 2 members send IPM 0.5. Dotted: the traffic of all-reduce, divided by the saving that a paper reports on its own tasks, without attackers.',
    x: { title: 'megabytes sent by one member', scale: 'log', range: [0.1, 2000] },
    y: { title: 'test accuracy', range: [0.8, 1] },
    panels: [{ title: '', series }],
    guides: reported.map(({ name, factor }) => ({
      x: Number(allReduce?.x.at(-1)) / factor,
      text: `${name}: 1/${factor}`,
    })),
  })
  return { files: [{ name: 'accuracy-over-traffic.svg', content }], stale: [] }
}

await simulateScenario(
  await readScenarioFile(fileURLToPath(new URL('../examples/accuracy-over-traffic.ts', import.meta.url))),
  { out: process.argv[2] ?? 'results' },
  { screen: new Screen(process.stdout), signal: new AbortController().signal },
  { ...comparisonPresentation, files },
)
