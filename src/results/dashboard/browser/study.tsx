/** The dashboard of a study: its runs side by side, their learning curves, and its cross-validation. */

import type { ComponentChildren } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { PlottedPoint } from '../../status/run-content.ts'
import { crossValidationsOf } from '../study/folds.ts'
import { meansTable } from '../study/means-table.ts'
import {
  type ComparedRun,
  describeVariant,
  type StudyResults,
  settingIn,
  settingNames,
  sitesWithRole,
  studyMetrics,
} from '../study/results.ts'
import { scoresTable } from '../study/scores-table.ts'
import { type StudyTable, withJoinedSettings } from '../study/table-layout.ts'
import { foldTable, metricTable, runsTable, summariseStudy } from '../study/tables.ts'
import { Curves } from './curves.tsx'
import { Card, type Column, Header, Table } from './parts.tsx'
import { usePolled } from './use-polled.ts'

export function StudyPage() {
  const { value: study, error, version } = usePolled<StudyResults>('results.json')
  const [chosen, setChosen] = useState('')
  if (study === undefined)
    return (
      <main>
        <Header name="" summary={error ?? 'Loading the study.'} />
      </main>
    )
  const metrics = studyMetrics(study)
  const metric = metrics.includes(chosen) ? chosen : metrics[0]
  const scores = scoresTable(study)
  const badge = (
    <span class={error === undefined ? 'badge' : 'badge warning'} role="status">
      {error ?? `Study, as ${study.self} knows it`}
    </span>
  )
  return (
    <main class="study">
      <Header name={study.name} summary={summariseStudy(study)} badge={badge} />
      <p class={study.isPaused ? 'warning finding' : 'muted finding'}>{study.note}</p>
      {study.runs.length > 0 && (
        <TableCard table={runsTable(study)}>
          <a href="results.csv" download="medoid-study.csv">
            All figures as CSV
          </a>
        </TableCard>
      )}
      {metric !== undefined && (
        <>
          <TableCard table={metricTable(study, metric)}>
            <Choice label="Compared metric" values={metrics} value={metric} onChange={setChosen} />
          </TableCard>
          <Means study={study} metric={metric} />
          <StudyCurves study={study} metric={metric} />
          <Folds study={study} metric={metric} version={version} />
        </>
      )}
      {scores && <TableCard table={scores} />}
    </main>
  )
}

/** `children` stand beside the title. */
function TableCard({
  table,
  children,
}: {
  readonly table: StudyTable
  readonly children?: ComponentChildren
}) {
  const { title, header, rows, notes } = withJoinedSettings(table)
  const columns = header.map(
    (title, i): Column<StudyTable['rows'][number]> => ({
      title,
      cell: ({ run, cells }) => (i === 0 && run ? <RunLink run={run} /> : markProblem(title, cells[i])),
      ...(title === 'settings' && { kind: 'long' }),
    }),
  )
  return (
    <Card title={title} aside={children}>
      <Table rows={rows} keyOf={(row) => row.run?.number ?? rows.indexOf(row)} columns={columns} />
      {notes.map((note) => (
        <p key={note} class="note finding">
          {note}
        </p>
      ))}
    </Card>
  )
}

function markProblem(column: string, cell = ''): ComponentChildren {
  if (cell === '') return undefined
  const isProblem =
    column === 'flags' || (column === 'state' && !['queued', 'waiting', 'running', 'finished'].includes(cell))
  return isProblem ? <span class="warning">{cell}</span> : cell
}

function RunLink({ run: { number, round } }: { readonly run: ComparedRun }) {
  return round === undefined ? <span>Run {number}</span> : <a href={`${number}/`}>Run {number}</a>
}

interface ChoiceProps {
  readonly label: string
  readonly values: readonly string[]
  readonly value: string
  readonly onChange: (value: string) => void
}

function Choice({ label, values, value, onChange }: ChoiceProps) {
  return (
    <select aria-label={label} value={value} onChange={({ currentTarget }) => onChange(currentTarget.value)}>
      {values.map((one) => (
        <option key={one} value={one}>
          {one}
        </option>
      ))}
    </select>
  )
}

interface MetricProps {
  readonly study: StudyResults
  readonly metric: string
}

/** Only the user knows which of a script's settings tell repetitions apart. */
function Means({ study, metric }: MetricProps) {
  const [keys, setKeys] = useState<readonly string[]>([])
  const table = useMemo(() => meansTable(study, metric, keys), [study, metric, keys])
  const valuesOf = (name: string) => new Set(study.runs.flatMap((run) => settingIn(run, name) ?? []))
  const offered = settingNames(study.runs).filter(
    (name) => name.startsWith('config.') && valuesOf(name).size > 1,
  )
  if (table === undefined && offered.length === 0) return null
  const toggle = (name: string) =>
    setKeys(keys.includes(name) ? keys.filter((key) => key !== name) : [...keys, name])
  const controls = (
    <div class="choices">
      {offered.length > 0 && <span class="muted">Also average over</span>}
      {offered.map((name) => (
        <label key={name}>
          <input type="checkbox" checked={keys.includes(name)} onChange={() => toggle(name)} /> {name}
        </label>
      ))}
      <a
        href={`means.csv?${new URLSearchParams(keys.map((key) => ['over', key]))}`}
        download="medoid-means.csv"
      >
        Means as CSV
      </a>
    </div>
  )
  if (table !== undefined) return <TableCard table={table}>{controls}</TableCard>
  return (
    <Card title={`${metric} over seeds and folds`} aside={controls}>
      <p class="note">No runs differ only in their seed or fold.</p>
    </Card>
  )
}

const noNames = new Map<string, string>()

/** All curves are of one site, so they differ only in the run. */
function StudyCurves({ study, metric }: MetricProps) {
  const [site, setSite] = useState(study.self)
  const { value } = usePolled<PlottedPoint[]>(`curves.json?${new URLSearchParams({ site })}`)
  const points = useMemo(() => {
    const labels = new Map(study.runs.map((run) => [`${run.number}`, curveLabel(run, study.runs)]))
    return (value ?? []).map((point) => ({ ...point, curve: labels.get(point.curve) ?? point.curve }))
  }, [value, study])
  return (
    <Curves
      title={`Learning curves at ${site}`}
      points={points}
      names={noNames}
      lead={metric}
      isZoomed
      emptyNote={`No metrics of ${site} are available here.`}
    >
      <Choice label="Site" values={study.sites} value={site} onChange={setSite} />
    </Curves>
  )
}

function curveLabel(run: ComparedRun, runs: readonly ComparedRun[]): string {
  const traits = [
    describeVariant(run, runs),
    runs.some(({ f = run.f }) => f !== run.f) ? `f=${run.f}` : '',
    ...sitesWithRole(run, 'held-out').map(({ name }) => `${name} held out`),
    run.state === 'finished' ? '' : run.state,
  ]
  return [`run ${run.number}`, ...traits.filter((trait) => trait !== '')].join(', ')
}

/** @param version changes with the results, so that the browser loads the plot again */
function Folds({ study, metric, version }: MetricProps & { readonly version: number }) {
  const validations = crossValidationsOf(study)
  if (validations.length === 0) return null
  const plot = `folds.svg?${new URLSearchParams({ metric, version: `${version}` })}`
  const download = (
    <a href={plot} download="medoid-folds.svg">
      Save as SVG
    </a>
  )
  return (
    <>
      {validations.map((validation) => (
        <TableCard key={validation.variant} table={foldTable(study, validation, metric)} />
      ))}
      <Card title="How good is the model at a site that did not train it?" aside={download}>
        <img src={plot} alt={`Held-out ${metric} of each fold. The tables above have the figures.`} />
      </Card>
    </>
  )
}
