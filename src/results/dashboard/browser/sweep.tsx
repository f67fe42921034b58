/** The page of a simulated sweep: the progress, the learning curve and the result of each arm. */
import type { ComponentChildren } from 'preact'
import { formatBytes } from '../../../util/format.ts'
import type { SweepArm, SweepState } from '../../status/run-content.ts'
import { Curves, type CurvesProps } from './curves.tsx'
import { formatFigure, labelOf, metricsOf } from './format.ts'
import { Card, type Column, Header, Table } from './parts.tsx'

interface SweepProps {
  readonly sweep: SweepState
  readonly curves: CurvesProps
  readonly badge: ComponentChildren
}

export function Sweep({ sweep: { name, arms }, curves, badge }: SweepProps) {
  const total = (field: 'runs' | 'endedRuns') => arms.reduce((sum, arm) => sum + arm[field], 0)
  const summary = `${total('endedRuns')} of ${total('runs')} simulated runs have ended.`
  const columns: Column<SweepArm>[] = [
    { title: 'Arm', cell: ({ name }) => name },
    { title: 'Progress', cell: ({ name, progress }) => <progress value={progress} aria-label={name} /> },
    { title: 'Runs', kind: 'number', cell: ({ endedRuns, runs }) => `${endedRuns} of ${runs}` },
    ...metricsOf(arms.map(({ figures }) => figures)).map(
      (metric): Column<SweepArm> => ({
        title: labelOf(metric),
        kind: 'number',
        cell: ({ figures }) => formatFigure(metric, figures[metric]),
      }),
    ),
    {
      title: 'Sent by each',
      kind: 'number',
      cell: ({ figures: { bytesOut } }) => bytesOut && formatBytes(bytesOut),
    },
    { title: 'Notes', kind: 'long', cell: ({ notes }) => notes.join('; ') || undefined },
  ]
  return (
    <>
      <Header name={name} summary={summary} badge={badge} />
      <Curves {...curves} />
      <Card title="Arms">
        <Table rows={arms} keyOf={({ name }) => name} columns={columns} />
        <p class="note">
          An arm is one combination of settings. Curves and figures are means over its seeds so far. The worst
          site is that of any seed.
        </p>
      </Card>
    </>
  )
}
