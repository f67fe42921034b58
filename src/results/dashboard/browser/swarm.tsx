/** Shows a swarm's activity, the quality of its model, and the influence of each member on the rule's result. */

import type { ComponentChildren } from 'preact'
import { describeModel, formatBytes } from '../../../util/format.ts'
import { listMembers } from '../large-swarm.ts'
import { hasLeft, shownLabel, vouchText } from '../member-view.ts'
import { missingNotes, missingSentences } from '../missing-text.ts'
import { scoreNotes } from '../scores/page-notes.ts'
import { resultsTable } from '../site-results.ts'
import type { SwarmView } from '../swarm-view.ts'
import { Attendance, Attention, Findings, PauseAdvice } from './attention.tsx'
import { ComparedModels } from './compared-models.tsx'
import { Curves, type CurvesProps } from './curves.tsx'
import { formatFigure, labelOf, percent } from './format.ts'
import { KeyFigures } from './key-figures.tsx'
import { Faults, Members } from './members.tsx'
import { Outcome } from './outcome.tsx'
import { Card, Disclosure, Header } from './parts.tsx'
import { Scores } from './scores.tsx'
import { Target } from './target.tsx'
import { TextTable } from './text-table.tsx'

interface SwarmProps {
  readonly swarm: SwarmView
  readonly curves: CurvesProps
  readonly badge: ComponentChildren
  readonly pausesMs: readonly number[]
}

export function Swarm({ swarm, curves, badge, pausesMs }: SwarmProps) {
  const { status, members, summary, nameOf, isLarge, isOutdated } = swarm
  const { name, steps } = status.swarm
  const own = curves.points
    .filter(({ curve }) => (curves.names.get(curve) ?? shownLabel(curve)) === nameOf(status.peer))
    .sort((a, b) => a.step - b.step)
  const awaited = isOutdated || status.phase === 'done' ? [] : status.waitingFor.map(nameOf)
  return (
    <>
      <Header name={name} summary={summary} badge={badge} />
      <PauseAdvice swarm={swarm} />
      <Findings swarm={swarm} />
      <Outcome swarm={swarm} />
      <KeyFigures swarm={swarm} points={own} pausesMs={pausesMs} />
      {isLarge ? <Attention swarm={swarm} /> : <Attendance swarm={swarm} />}
      {members.length === 0 && awaited.length > 2 && (
        <section class="finding">Not here yet: {listMembers(awaited, awaited.length)}.</section>
      )}
      <Curves {...curves} steps={steps} lead={status.leadMetric} own={nameOf(status.peer)} width="wide" />
      <Target members={members.filter(({ evaluatesOnly }) => !evaluatesOnly)} />
      {members.length > 0 && <Members swarm={swarm} />}
      <Faults swarm={swarm} />
      <Results swarm={swarm} />
      {status.pooledScores?.map((results) => (
        <Scores key={results.evaluatesOnly} results={results} notes={scoreNotes(results, swarm)} />
      ))}
      <ComparedModels status={status} />
      <SignedRecord swarm={swarm} />
      <Resources swarm={swarm} />
      <Proof swarm={swarm} />
    </>
  )
}

function Results({ swarm: { members, status, isLarge } }: Pick<SwarmProps, 'swarm'>) {
  const sites = members.filter((member) => !hasLeft(member))
  const results = resultsTable(sites, status, isLarge, formatFigure)
  if (results === undefined) return null
  return (
    <Card title="How good is the model at each site?">
      <ResultTable table={results.table} />
      <p class="note">{results.sentences.join(' ')}</p>
      {isLarge && (
        <Disclosure title={`All ${sites.length} sites`}>
          <ResultTable table={resultsTable(sites, status, false, formatFigure)?.table ?? []} />
        </Disclosure>
      )}
    </Card>
  )
}

const samplesColumn = 2

function ResultTable({ table: [header = [], ...rows] }: { readonly table: readonly string[][] }) {
  const titles = ['Member', 'Round', 'Measured samples', ...header.slice(3).map(labelOf)]
  return <TextTable table={[titles, ...rows.map((row) => row.map(resultCell))]} />
}

/** Writes sample counts like the other tables of the page. */
function resultCell(text: string, column: number): string {
  return column === samplesColumn && text !== '-' ? Number(text).toLocaleString('en') : text
}

function SignedRecord({ swarm: { status, isRehearsal, isLarge, nameOf } }: Pick<SwarmProps, 'swarm'>) {
  const { record, members } = status
  if (record === undefined) return null
  const others = members.flatMap(({ peer }) => (record.signers.includes(peer) ? [] : nameOf(peer)))
  return (
    <Card title="Who vouches for this model?">
      <p class={record.signers.length < record.needed ? 'warning' : ''}>
        It is {vouchText(record, nameOf, isLarge)}.
      </p>
      <dl>
        {others.length > 0 && <dt>Not by</dt>}
        {others.length > 0 && <dd>{isLarge ? listMembers(others) : others.join(', ')}</dd>}
        <dt>Digest of weights</dt>
        <dd>{record.digest}</dd>
        {!isRehearsal && <dt>Record</dt>}
        {!isRehearsal && <dd>{record.path}</dd>}
      </dl>
      {isLarge && (
        <Disclosure title="All signers">{listMembers(record.signers.map(nameOf), members.length)}</Disclosure>
      )}
      <p class="note">Anybody can check the record and the model with medoid verify, without the members.</p>
    </Card>
  )
}

const activities = [
  ['compute', 'computing'],
  ['network', 'network'],
  ['rule', 'combining updates'],
  ['waiting', 'waiting for others'],
] as const

function Resources({ swarm: { status, nameOf } }: Pick<SwarmProps, 'swarm'>) {
  const { times, backend, gpu, notUsed = [], bytesIn, bytesOut, rssBytes } = status
  const total = times.compute + times.network + times.rule + times.waiting || 1
  return (
    <Card title={`Time and resources of ${nameOf(status.peer)}`} width="wide">
      <div class="bar">
        {activities.map(([name]) => (
          <div key={name} style={{ flexGrow: times[name], background: `var(--${name})` }} />
        ))}
      </div>
      <ul class="legend">
        {activities.map(([name, text]) => (
          <li key={name}>
            <span class="swatch" style={{ background: `var(--${name})` }} />
            {text} <span class="muted">{percent(times[name] / total)}</span>
          </li>
        ))}
      </ul>
      <dl>
        <dt>Engine</dt>
        <dd>
          {backend ?? (/^\d+$/.test(status.swarm.model) ? 'your script or program' : '–')}
          {notUsed.map(({ engine, reason }) => (
            <div key={engine} class="note">
              not {engine}: {reason}
            </div>
          ))}
        </dd>
        {backend !== undefined && <dt>GPU</dt>}
        {backend !== undefined && <dd>{gpu ?? 'none in use'}</dd>}
        <dt>Memory</dt>
        <dd>{formatBytes(rssBytes)}</dd>
        <dt>Traffic</dt>
        <dd>
          {formatBytes(bytesIn)} received, {formatBytes(bytesOut)} sent
        </dd>
      </dl>
    </Card>
  )
}

/** Says what the proof of a protocol covers. */
function whatIsProven(protocol: string): string {
  const limit = 'That the model learns under attack is not proven.'
  if (protocol === 'learn') return `Then the honest members' models provably stay together. ${limit}`
  if (protocol.startsWith('local-steps'))
    return `Then the honest members' models provably move closer at the end. ${limit}`
  return 'The technical details state what is proven then.'
}

function Proof({ swarm: { status } }: Pick<SwarmProps, 'swarm'>) {
  const { swarm, standing, outsideProof } = status
  const notes = missingNotes(status)
  const urgent = outsideProof
    ? ['Nothing is proven for this swarm.']
    : missingSentences(notes.filter(({ isUrgent }) => isUrgent))
  const earlier = missingSentences(notes.filter(({ isUrgent }) => !isUrgent))
  return (
    <Card title="What is proven?" width="narrow">
      {urgent.length > 0 && <p class="warning">{urgent.join(' ')}</p>}
      {earlier.length > 0 && <p>{earlier.join(' ')}</p>}
      <p>
        The swarm is set up for {swarm.f === 0 ? 'no' : `at most ${swarm.f}`} faulty or attacking{' '}
        {swarm.f > 1 ? 'members' : 'member'} among {swarm.n}. {!outsideProof && whatIsProven(swarm.protocol)}
      </p>
      <details>
        <summary class="note">Technical details</summary>
        <p>{standing}</p>
        <dl>
          <dt>Protocol</dt>
          <dd>{swarm.protocol}</dd>
          <dt>Rules</dt>
          <dd>{swarm.combines.map(({ phase, rule }) => `${rule} on ${phase}s`).join(', ') || 'none'}</dd>
          <dt>Model</dt>
          <dd>{describeModel(swarm.model)}</dd>
        </dl>
      </details>
    </Card>
  )
}
