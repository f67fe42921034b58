/** The four figures at the top of a swarm's page. */

import { formatDuration, shownStep } from '../../../util/format.ts'
import type { PlottedPoint } from '../../status/run-content.ts'
import { toleranceText } from '../attendance-text.ts'
import { inTraining, withoutAliases } from '../figures.ts'
import { plannedRounds } from '../headline.ts'
import { pausedFor } from '../pause.ts'
import { meanRoundMs } from '../round-time.ts'
import type { SwarmView } from '../swarm-view.ts'
import { formatFigure, labelOf, metricsOf } from './format.ts'
import { KeyFigure } from './parts.tsx'

interface KeyFiguresProps {
  readonly swarm: SwarmView
  /** The points of the peer from whose viewpoint the swarm is shown, sorted by step. */
  readonly points: readonly PlottedPoint[]
  readonly pausesMs: readonly number[]
}

export function KeyFigures({ swarm, points, pausesMs }: KeyFiguresProps) {
  const { status, figures, measured, members, waiting, isOutdated } = swarm
  const { steps, n, f, servers } = status.swarm
  const [metric = 'accuracy'] = metricsOf([withoutAliases(figures)], status.leadMetric)
  const [round, planned] = [shownStep(status), plannedRounds(status)]
  const present = status.members.length - members.filter(({ state }) => state === 'away').length
  const tolerated = status.attendance?.toleratedAttackers
  const isRunning = !isOutdated && status.phase !== 'done'
  return (
    <section class="figures">
      <KeyFigure
        label={labelOf(metric) + (metric.endsWith(inTraining) ? '' : ' on test data')}
        value={formatFigure(metric, figures[metric])}
      >
        <span>{measured}</span>
      </KeyFigure>
      <KeyFigure label="Round" value={round} of={planned} progress={round / planned}>
        {steps < planned && <span>the last round by vote: {steps}</span>}
      </KeyFigure>
      {isRunning ? (
        <KeyFigure
          label="Time left"
          value={pausedFor(status) ? '–' : timeFor(steps - round, meanRoundMs(points.slice(-20), pausesMs))}
        />
      ) : (
        <KeyFigure label="Training took about" value={timeFor(status.step, meanRoundMs(points, pausesMs))} />
      )}
      <KeyFigure label="Members present" value={(!isOutdated && present) || '–'} of={n + servers.length}>
        {isRunning && (
          <span class="waiting" title={waiting}>
            {waiting}
          </span>
        )}
        {tolerated !== undefined && <span class="tolerance">{toleranceText(tolerated, f)}</span>}
      </KeyFigure>
    </section>
  )
}

function timeFor(rounds: number, roundMs: number | undefined): string {
  return roundMs === undefined ? '–' : formatDuration(Math.max(0, rounds) * roundMs)
}
