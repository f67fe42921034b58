/** The page: the current run or a recorded one, and the list of all runs. */
import { render } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { RecordedRun } from '../../status/run-content.ts'
import { curveNames } from '../member-view.ts'
import { viewSwarm } from '../swarm-view.ts'
import { Card, type Column, Header, Table } from './parts.tsx'
import { StudyPage } from './study.tsx'
import { Swarm } from './swarm.tsx'
import { Sweep } from './sweep.tsx'
import { type LiveRun, useLiveRun, useRecordedRun } from './use-run.ts'

/** @param studyRun the number of the run in its study, if the study's dashboard has led here */
function Page({ studyRun }: { readonly studyRun: string | undefined }) {
  const live = useLiveRun()
  const { runs, isConnected } = live
  const [chosenId, setChosenId] = useState<number>()
  const [comparedId, setComparedId] = useState<number>()
  const shownId = chosenId ?? (live.isLive ? live.current : runs[0]?.id)
  const isCurrent = shownId === live.current
  const recorded = useRecordedRun(isCurrent ? undefined : shownId, isConnected)
  const compared = useRecordedRun(comparedId === shownId ? undefined : comparedId, isConnected)
  const { state, points = [] } = (isCurrent ? live : recorded) ?? {}
  const swarm = state?.kind === 'swarm' ? viewSwarm(state.peers, isCurrent && isConnected) : undefined
  const names = useMemo(() => curveNames(state), [state])
  const curves = { points, names, compared, comparedName: `run ${comparedId}` }
  const badge = studyRun ? (
    <a href="..">Record of run {studyRun}. Back to the study</a>
  ) : (
    <Badge live={live} shownId={shownId} />
  )
  const columns: Column<RecordedRun>[] = [
    { title: 'Run', cell: ({ id, name }) => `${id}. ${name}` },
    {
      title: 'Settings',
      kind: 'long',
      cell: ({ settings }) => (runs.length > 1 ? <span class="muted">{settings}</span> : undefined),
    },
    {
      title: 'Started',
      kind: 'long',
      cell: ({ startedMs }) =>
        new Date(startedMs).toLocaleString([], { dateStyle: 'medium', timeStyle: 'short' }),
    },
    {
      title: 'View',
      kind: 'long',
      cell: ({ id }) => (
        <div class="buttons">
          <button
            type="button"
            disabled={!isConnected && id !== live.current}
            aria-pressed={id === shownId}
            onClick={() => setChosenId(id)}
          >
            Show
          </button>
          <button
            type="button"
            disabled={!isConnected || id === shownId}
            aria-pressed={id === comparedId && id !== shownId}
            onClick={() => {
              setComparedId(id === comparedId ? undefined : id)
              scrollTo(0, 0)
            }}
          >
            Compare
          </button>
        </div>
      ),
    },
  ]
  return (
    <main>
      {state === undefined && <Header name="" summary={emptyText(live)} />}
      {swarm !== undefined && <Swarm swarm={swarm} curves={curves} badge={badge} pausesMs={live.pausesMs} />}
      {state?.kind === 'sweep' && <Sweep sweep={state} curves={curves} badge={badge} />}
      {runs.length > 0 && !studyRun && (
        <Card
          title="Runs"
          aside={!isConnected && <span class="note">To see other runs, start medoid open.</span>}
        >
          <Table rows={runs} keyOf={({ id }) => id} columns={columns} />
        </Card>
      )}
    </main>
  )
}

function emptyText({ isConnected, isLive, state, runs }: LiveRun): string {
  if (!isConnected) return 'Connecting.'
  if (isLive && state === undefined) return 'The members are starting.'
  return runs.length === 0 ? 'No run is recorded here.' : 'Loading the run.'
}

function Badge({ live, shownId }: { readonly live: LiveRun; readonly shownId: number | undefined }) {
  const hasEnded = live.runs.find(({ id }) => id === shownId)?.endedMs !== undefined
  const badge = (text: string, style = '') => (
    <span class={`badge ${style}`} role="status">
      {text}
    </span>
  )
  if (shownId !== live.current) return badge(`Record of run ${shownId}${hasEnded ? '' : ', unfinished'}`)
  if (hasEnded) return badge('Ended')
  return live.isConnected ? badge('Live', 'live') : badge('No connection. Trying again.', 'warning')
}

const root = document.getElementById('page')
const [studyPath, studyRun] = /\/study\/(?:(\d+)\/)?$/.exec(location.pathname) ?? []
if (root !== null) render(studyPath && !studyRun ? <StudyPage /> : <Page studyRun={studyRun} />, root)
