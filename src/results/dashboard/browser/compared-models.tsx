/** Compares the global model with the personalised ones and the reference, on all sites' cases. */
import { useState } from 'preact/hooks'
import { comparedModels, type ScoredModel } from '../../scores/comparisons.ts'
import { modelTable, resultsByModel } from '../scores/comparison-tables.ts'
import { modelDescriptions } from '../scores/score-sentences.ts'
import type { SwarmView } from '../swarm-view.ts'
import { Card } from './parts.tsx'
import { Scores, ScoreTable } from './scores.tsx'

export function ComparedModels({ status }: Pick<SwarmView, 'status'>) {
  const [chosen, setChosen] = useState<ScoredModel>()
  const models = resultsByModel(status.pooledScores, status.comparisons)
  const table = modelTable(models)
  if (table === undefined) return null

  const others = comparedModels.filter((model) => models.has(model))
  const model = others.find((one) => one === chosen)
  const results = model && models.get(model)
  const choice = (
    <select
      aria-label="Model with curves"
      value={model ?? ''}
      onChange={({ currentTarget: { value } }) => setChosen(others.find((one) => one === value))}
    >
      <option value="">Show curves of…</option>
      {others.map((one) => (
        <option key={one}>{one}</option>
      ))}
    </select>
  )
  return (
    <>
      <Card title="Which model is best on all sites' cases?" aside={choice}>
        {table.rows.length > 0 && <ScoreTable table={table.rows} />}
        <p class="note finding">{table.sentences.join(' ')}</p>
      </Card>
      {model && results && (
        <Scores key={model} model={model} results={results} notes={[modelDescriptions[model]]} />
      )}
    </>
  )
}
