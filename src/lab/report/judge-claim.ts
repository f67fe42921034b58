/** Says whether the results of a scenario support its claim. The exit code does not depend on the answer. */
import { fitColumns } from '../../util/fit-columns.ts'
import type { FinalMeasurement, RunResult } from '../results.ts'
import type { Criterion, FinalFigures, ScenarioClaim } from '../scenarios/claim.ts'
import type { Arm, Scenario } from '../scenarios/scenario.ts'

interface MeasuredCriterion extends Criterion {
  readonly value: number
}

/** Returns a table of the criteria, if they could be measured, and then one sentence. Empty without a claim. */
export function judgeClaim({ arms, claim }: Scenario, results: readonly RunResult[]): string[] {
  if (claim === undefined) return []
  const undecided = (reason: string) => ['', `This run cannot test the claim that ${claim.text}: ${reason}.`]
  const obstacle = findObstacle(claim, arms, results)
  if (obstacle !== undefined) return undecided(obstacle)

  const gaps: string[] = []
  const finals = finalFigures(arms, results, (gap) => gaps.push(gap))
  const measured = claim.criteria.map((criterion) => ({ ...criterion, value: criterion.measure(finals) }))
  for (const { figure, value } of measured)
    if (typeof value !== 'number' || Number.isNaN(value)) gaps.push(`${figure} is not a number`)
  if (gaps[0] !== undefined) return undecided(gaps[0])

  const seeds = figuresBySeed(arms, results)
  const hasSeeds = seeds.length > 1
  const rows = measured.map((one) => [
    ...[one.figure, formatValue(one), boundsOf(one), isMet(one) ? 'yes' : 'no'],
    ...(hasSeeds ? [formatValue(worstSeed(one, seeds))] : []),
  ])
  const header = ['criterion', 'measured', 'needed', 'met', ...(hasSeeds ? ['worst seed'] : [])]
  const table = fitColumns([header, ...rows])
  return ['', ...table, '', conclusion(claim, measured)]
}

/** Returns why the results say nothing about the claim, whatever their figures are. */
function findObstacle(
  claim: ScenarioClaim,
  arms: readonly Arm[],
  results: readonly RunResult[],
): string | undefined {
  const runs = arms.flatMap(({ number, seeds }) => seeds.map((seed) => ({ arm: number, seed })))
  const present = runs.filter(({ arm, seed }) => results.some((one) => one.arm === arm && one.seed === seed))
  if (present.length < runs.length)
    return `it is partial, with results for ${present.length} of ${runs.length} runs`
  const rounds = Math.min(...arms.map(({ settings }) => settings.training.steps))
  if (rounds < claim.minRounds)
    return `it is too short, with ${rounds} of the ${claim.minRounds} rounds needed`
  for (const { arm, outcome, attackers = [] } of results) {
    if (outcome === 'refused') return `arm ${arm} was refused`
    if (outcome === 'stalled') return `arm ${arm} stalled`
    const isIdle = attackers.some(({ warnings }) => warnings.join().includes('ATTACK_DID_NOTHING'))
    if (isIdle && outcome === 'done') return `the attack of arm ${arm} did nothing`
  }
  return undefined
}

/** @param onGap called with the reason if a criterion asks for a figure that the results lack */
function finalFigures(
  arms: readonly Arm[],
  results: readonly RunResult[],
  onGap: (reason: string) => void,
): FinalFigures {
  const meanOf =
    (figure: keyof FinalFigures & keyof FinalMeasurement, ifDiverged: number) => (label: string) => {
      const arm = arms.find((one) => one.label === label)
      if (arm === undefined) onGap(`no arm has the label "${label}"`)
      const values = results
        .filter((result) => result.arm === arm?.number)
        .map(({ outcome, final }) => (outcome === 'diverged' ? ifDiverged : (final?.[figure] ?? Number.NaN)))
      if (values.some(Number.isNaN)) onGap(`arm ${arm?.number} has no ${figure}`)
      return values.reduce((sum, value) => sum + value, 0) / values.length
    }
  return { accuracy: meanOf('accuracy', 0), spread: meanOf('spread', Number.POSITIVE_INFINITY) }
}

/** Returns the figures of each seed that all arms share. */
function figuresBySeed(arms: readonly Arm[], results: readonly RunResult[]): FinalFigures[] {
  const shared = arms[0]?.seeds.filter((seed) => arms.every(({ seeds }) => seeds.includes(seed))) ?? []
  return shared.map((seed) => {
    const ofSeed = results.filter((result) => result.seed === seed)
    // The means over all seeds have already shown any gap.
    return finalFigures(arms, ofSeed, () => {})
  })
}

/** Measures a criterion for each seed, and returns the result with the smallest margin to a bound. */
function worstSeed(criterion: Criterion, seeds: readonly FinalFigures[]): MeasuredCriterion {
  const { atLeast, atMost } = criterion
  const margin = (value: number) =>
    Math.min(
      atLeast === undefined ? Infinity : value - atLeast,
      atMost === undefined ? Infinity : atMost - value,
    )

  const values = seeds.map((finals) => criterion.measure(finals))
  return {
    ...criterion,
    value: values.reduce((worst, value) => (margin(value) < margin(worst) ? value : worst)),
  }
}

function isMet({ value, atLeast = value, atMost = value }: MeasuredCriterion): boolean {
  return atLeast <= value && value <= atMost
}

/** Uses three digits, unless the rounded value would lie on the other side of a bound. */
function formatValue(criterion: MeasuredCriterion): string {
  const rounded = Number(criterion.value.toPrecision(3))
  return `${isMet({ ...criterion, value: rounded }) === isMet(criterion) ? rounded : criterion.value}`
}

function boundsOf({ atLeast, atMost }: Criterion): string {
  if (atMost === undefined) return `at least ${atLeast}`
  return atLeast === undefined ? `at most ${atMost}` : `${atLeast} to ${atMost}`
}

function conclusion({ text }: ScenarioClaim, measured: readonly MeasuredCriterion[]): string {
  const missed = measured.filter((one) => !isMet(one))
  if (missed.length === 0) return `This run supports the claim that ${text}: it meets every criterion above.`
  const reasons = missed.map((one) => `${one.figure} is ${formatValue(one)} (needed: ${boundsOf(one)})`)
  return `This run does not support the claim that ${text}: ${reasons.join(', and ')}.`
}
