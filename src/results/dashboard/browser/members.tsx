/** The members of a swarm: their state, what the rule did with their vectors, and their faults. */
import { describeMisses, formatBytes } from '../../../util/format.ts'
import { foldFaults } from '../attention.ts'
import { withoutAliases } from '../figures.ts'
import { maxListedMembers } from '../large-swarm.ts'
import { countTimes, hasLeft, type MemberView } from '../member-view.ts'
import { inPlainWords } from '../plain-words.ts'
import { adviceOn, type SwarmView } from '../swarm-view.ts'
import { formatFigure, labelOf, metricsOf, percent } from './format.ts'
import { Card, type Column, Disclosure, Table, usedColumns } from './parts.tsx'
import { InlineMark } from './target.tsx'

const treatments = { c: 'counted', i: 'ignored', m: 'missed' }

const columnNotes = new Map([
  [
    'Samples',
    'Members report their own sample counts. More samples count only up to a limit, so that a false claim gains little.',
  ],
  ['Ignored', 'The rule can also ignore honest members whose data are unusual.'],
  ['Weight', "Weight is how much a member's last update counted; weights need not add up to 100 %."],
  ['Distance', "Distance is how far a member's last update was from the combined one; 1 × is typical."],
])

export function Members({ swarm }: { readonly swarm: SwarmView }) {
  const { members, figures, nameOf, status, isLarge, concerns, isOutdated } = swarm
  const [metric = 'accuracy'] = metricsOf([withoutAliases(figures)], status.leadMetric)
  const longest = Math.max(...members.map(({ history }) => history?.recent.length ?? 0))
  const columns: Column<MemberView>[] = [
    {
      title: 'Member',
      cell: (member) => (
        <Name
          member={isOutdated ? { ...member, waits: [] } : member}
          relay={member.relay && nameOf(member.relay)}
        />
      ),
    },
    {
      title: 'Last rounds',
      kind: 'long',
      cell: (member) =>
        member.history && <Steps letters={member.history.recent.padStart(hasLeft(member) ? 0 : longest)} />,
    },
    {
      title: 'State',
      cell: (member) => {
        const state = isOutdated && !hasLeft(member) ? 'unknown' : member.state
        const { hasFaults } = member
        return (
          <span class={hasFaults ? 'warning' : `state ${state}`}>
            {hasFaults ? `${state}, faulty` : state}
          </span>
        )
      },
    },
    { title: 'Samples', kind: 'number', cell: ({ size }) => size?.toLocaleString('en') },
    {
      title: 'Ignored',
      kind: 'number',
      cell: ({ history, isIgnored }) => {
        const { ignored = 0, counted = 0 } = history ?? {}
        if (ignored + counted === 0) return undefined
        return <span class={isIgnored ? 'warning' : ''}>{`${ignored} of ${ignored + counted}`}</span>
      },
    },
    {
      title: 'Weight',
      kind: 'number',
      cell: ({ influence }) =>
        ifKnown(influence?.weight, (weight) => percent(weight, weight > 0 && weight < 0.01 ? 1 : 0)),
    },
    {
      title: 'Distance',
      kind: 'number',
      cell: ({ influence }) => influence && `${influence.distance.toFixed(1)} ×`,
    },
    {
      title: labelOf(metric),
      kind: 'number',
      cell: ({ figures }) => ifKnown(figures[metric], (value) => formatFigure(metric, value)),
    },
    {
      title: 'Missed',
      kind: 'number',
      cell: ({ missed, missedBy = {} }) =>
        missed ? <span title={inPlainWords(describeMisses(missedBy))}>{missed}</span> : undefined,
    },
    {
      title: 'Ping',
      kind: 'number',
      cell: ({ roundTripMs }) => ifKnown(isOutdated ? undefined : roundTripMs, (ms) => `${Math.ceil(ms)} ms`),
    },
    { title: 'Received', kind: 'number', cell: ({ bytesIn }) => ifKnown(bytesIn, formatBytes) },
    { title: 'Sent', kind: 'number', cell: ({ bytesOut }) => ifKnown(bytesOut, formatBytes) },
  ]
  const tableOf = (rows: readonly MemberView[]) => (
    <Table rows={rows} keyOf={({ peer }) => peer} columns={columns} />
  )
  const needy = concerns.flatMap(({ members }) => members).slice(0, maxListedMembers)
  const first = [...new Set([...members.filter(({ self }) => self), ...needy])]
  const legend = (
    <ul class="legend">
      {Object.entries(treatments)
        .filter(([letter]) => members.some(({ history }) => history?.recent.includes(letter)))
        .map(([letter, text]) => (
          <li key={letter}>
            <Steps letters={letter} /> {text}
          </li>
        ))}
    </ul>
  )
  const notes = usedColumns(columns, members).flatMap(({ title }) => columnNotes.get(title) ?? [])
  if (members.some(({ published }) => published))
    notes.push('Nobody can check the metrics that other members publish.')
  return (
    <Card
      title={`Members, as ${nameOf(status.peer)} ${isOutdated ? 'last saw' : 'sees'} them`}
      aside={legend}
    >
      {tableOf(isLarge ? first : members)}
      {isLarge && <Disclosure title={`All ${members.length} members`}>{tableOf(members)}</Disclosure>}
      {notes.length > 0 && <p class="note">{notes.join(' ')}</p>}
    </Card>
  )
}

const ifKnown = (value: number | undefined, format: (value: number) => string) =>
  value === undefined ? undefined : format(value)

function Name({ member, relay }: { readonly member: MemberView; readonly relay: string | undefined }) {
  const remarks = [...(relay === undefined ? [] : [`relayed by ${relay}`]), ...member.remarks].join(' · ')
  const waits = member.waits.join(' · ')
  return (
    <div class="name" title={`${member.peer} ${remarks} ${waits}`}>
      <span>
        <InlineMark treatment={member.treatment} />
        {member.name} <span class="note">{remarks}</span>
      </span>
      <span class="note waiting">{waits}</span>
    </div>
  )
}

/**
 * Draws what the rule did with one member's vectors. `letters` has one letter for each step:
 * - `c`: the rule used the vector. Drawn as a bar upwards.
 * - `i`: the rule ignored the vector. Drawn as a bar downwards.
 * - `m`: the vector was missing, or contained no training. Drawn as a dot.
 */
function Steps({ letters }: { readonly letters: string }) {
  const bars = (letter: string, top: number, height: number) =>
    [...letters].map((one, i) => (one === letter ? `M${6 * i},${top}h4v${height}h-4z` : '')).join('')
  return (
    <svg class="steps" width={6 * letters.length} height="18" aria-hidden="true">
      <path class="honest" d={bars('c', 0, 10)} />
      <path class="ignored" d={bars('i', 8, 10)} />
      <path fill="var(--muted)" d={bars('m', 8, 2)} />
    </svg>
  )
}

/** The largest number of faults that the page lists. Non-members can cause thousands, so members' faults come first. */
const maxFaults = 20

export function Faults({
  swarm: { status, members, nameOf, isLarge, isStaged },
}: {
  readonly swarm: SwarmView
}) {
  const { faults } = status
  if (faults.length === 0) return null
  const faulty = members.filter((member) => member.hasFaults && !hasLeft(member) && !isStaged(member.peer))
  const whoIs = (peer: string) => (members.some((member) => member.peer === peer) ? nameOf(peer) : peer)
  const details = (
    <>
      {faults.slice(0, maxFaults).map((fault) => (
        <Fault key={`${fault.peer} ${fault.code}`} {...fault} who={whoIs(fault.peer)} />
      ))}
      {faults.length > maxFaults && (
        <p class="note">
          medoid status {isLarge && '--all '}lists {faults.length - maxFaults} more.
        </p>
      )}
      {faulty.map((member) => (
        <p key={member.peer} class="fault">
          {adviceOn(member, status)}
        </p>
      ))}
    </>
  )
  return (
    <Card title="Who broke the protocol?">
      {isLarge &&
        foldFaults(status, nameOf).map((fault) => <Fault key={`${fault.peer} ${fault.code}`} {...fault} />)}
      {isLarge ? <Disclosure title="Each fault, and what to do">{details}</Disclosure> : details}
      <p class="note">
        Invalid messages are dropped. A faulty member's valid updates can still count, and the rule judges
        them like any other.
      </p>
    </Card>
  )
}

function Fault({
  who,
  code,
  message,
  count,
  evidence,
}: SwarmView['status']['faults'][number] & { who: string }) {
  return (
    <p class="fault">
      <b>{who}</b> {inPlainWords(message)}, {countTimes(count)}.
      <span class="note">
        {evidence !== undefined && `Seen ${inPlainWords(evidence)}. `}Code: {code}
      </span>
    </p>
  )
}
