/** Shows the results of all sites' cases together: the tables, the curves and the calibration. */
import { useState } from 'preact/hooks'
import type { ScoredModel } from '../../scores/comparisons.ts'
import type { ClassScores, PooledScores } from '../../scores/pooled-scores.ts'
import { joinCsv } from '../csv.ts'
import { maxListedMembers } from '../large-swarm.ts'
import { scoreRows } from '../scores/score-csv.ts'
import { drawCalibration, drawPrecisionRecall, drawRoc } from '../scores/score-plots.ts'
import { scoreTables } from '../scores/score-tables.ts'
import { classLabel, fileSuffixOf, leadClasses, threeDigits, thresholdText } from '../scores/score-text.ts'
import { dataUrl, Figure } from './figure.tsx'
import { Card, Disclosure } from './parts.tsx'
import { TextTable } from './text-table.tsx'

interface ScoresProps {
  readonly results: PooledScores
  /** Sentences that relate these figures to the rest of the page. */
  readonly notes: readonly string[]
  /** @default global */
  readonly model?: ScoredModel
}

const questions: Readonly<Record<ScoredModel, string>> = {
  global: 'How good is the model',
  personalised: 'How good are the personalised models',
  reference: 'How good is the reference',
}

export function Scores({ results, notes, model = 'global' }: ScoresProps) {
  const suffix = fileSuffixOf(model)
  const [chosen, setChosen] = useState<number>()
  const { subject, ranking, decisions, sites, sentences } = scoreTables(results)
  const single = chosen === undefined ? undefined : results.classes[chosen]
  const shown = single ? [single] : leadClasses(results)
  const [only] = shown.length === 1 ? shown : []
  const choice = (
    <select
      aria-label="Plotted class"
      value={only ? results.classes.indexOf(only) : ''}
      onChange={({ currentTarget: { value } }) => setChosen(value === '' ? undefined : Number(value))}
    >
      {results.classes.length > 2 && <option value="">All classes</option>}
      {results.classes.map(({ name }, i) => (
        <option key={name} value={i}>
          {classLabel(name)}
        </option>
      ))}
    </select>
  )
  return (
    <Card title={`${questions[model]} on all ${subject}?`} aside={shown.length > 0 && choice}>
      {shown.length > 0 && (
        <div class="scores">
          <ScoreTable table={ranking} />
          <div class="score-plots">
            <Figure
              name={`roc${suffix}`}
              title="ROC curve"
              draw={(width) => drawRoc(results, shown, { model, width })}
            />
            <Figure
              name={`precision-recall${suffix}`}
              title="Precision and recall"
              draw={(width) => drawPrecisionRecall(results, shown, { model, width })}
            />
            <Figure
              name={`calibration${suffix}`}
              title="Calibration"
              draw={(width) => drawCalibration(results, shown, { model, width })}
            />
          </div>
          <ScoreTable table={decisions} />
          {only && only.roc.length > 0 && <OtherThreshold key={only.name} scores={only} />}
          {results.sites.length > maxListedMembers ? (
            <Disclosure title={`All ${results.sites.length} sites`}>
              <ScoreTable table={sites} />
            </Disclosure>
          ) : (
            <ScoreTable table={sites} />
          )}
        </div>
      )}
      <p class="note finding">
        {[...notes, ...sentences].join(' ')}{' '}
        <a href={dataUrl('text/csv', joinCsv(scoreRows([results])))} download={`scores${suffix}.csv`}>
          These tables as CSV
        </a>
      </p>
    </Card>
  )
}

/** Steps through the points of the ROC curve. */
function OtherThreshold({ scores: { name, roc } }: { readonly scores: ClassScores }) {
  const rising = roc.toReversed()
  const [index, setIndex] = useState(Math.floor(roc.length / 2))
  const { threshold = 0, sensitivity, specificity } = rising[index] ?? {}
  return (
    <label class="threshold">
      Another threshold for {classLabel(name)}
      <input
        type="range"
        max={roc.length - 1}
        value={index}
        onInput={({ currentTarget }) => setIndex(currentTarget.valueAsNumber)}
      />
      <output>
        {thresholdText(threshold)} gives sensitivity {threeDigits(sensitivity)} and specificity{' '}
        {threeDigits(specificity)}
      </output>
    </label>
  )
}

export function ScoreTable({ table: [header = [], ...rows] }: { readonly table: readonly string[][] }) {
  const titles = header.map((text) => text.charAt(0).toUpperCase() + text.slice(1))
  return <TextTable table={[titles, ...rows]} />
}
