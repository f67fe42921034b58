/** The members that need the operator's attention: the findings about them, and who was absent. */
import { listMembers } from '../large-swarm.ts'
import { splitWarning } from '../split-warning.ts'
import type { SwarmView } from '../swarm-view.ts'
import { Card, Disclosure } from './parts.tsx'

interface Props {
  readonly swarm: SwarmView
}

const isOwn = (finding: string, { nameOf, status }: SwarmView) =>
  finding.startsWith(`${nameOf(status.peer)}:`)

/** Stands for the attendance of a large swarm, and for the findings about its other members. */
export function Attention({ swarm }: Props) {
  const { concerns, attendance } = swarm
  const others = swarm.findings.filter((text) => !isOwn(text, swarm))
  return (
    <Card title="Who needs attention?">
      {concerns.length === 0 && <p>Nobody.</p>}
      {concerns.map(({ reason, members }) => (
        <p key={reason} class="finding">
          <span class="warning">
            {members.length} {reason}:
          </span>{' '}
          {listMembers(members.map(({ name }) => name))}
        </p>
      ))}
      {attendance !== undefined && <p class="fault">Attendance: {attendance}.</p>}
      {others.length > 0 && (
        <Disclosure title={`Findings with evidence and advice (${others.length})`}>
          {others.map((text) => (
            <p key={text} class="fault">
              {text}
            </p>
          ))}
        </Disclosure>
      )}
    </Card>
  )
}

/** Shows each warning as one line, which unfolds to its details. */
export function Findings({ swarm }: Props) {
  const { findings, unchecked, isLarge, members } = swarm
  const warnings = [...findings.filter((text) => !isLarge || isOwn(text, swarm)), ...unchecked]
  if (warnings.length === 0) return null
  const names = members.map(({ name }) => name)
  return (
    <section class="warnings" aria-label="Warnings">
      {warnings.map((text) => {
        // The counts in a warning change with every round, and must not fold it.
        const key = text.replaceAll(/\d+ of (?:the first )?\d+|\d+ rounds/g, '')
        const { headline, details } = splitWarning(text, names)
        if (details === '') return <p key={key}>{headline}</p>
        return (
          <details key={key}>
            <summary>{headline}</summary>
            <p class="muted">{details}</p>
          </details>
        )
      })}
    </section>
  )
}

export function PauseAdvice({ swarm: { status, isOutdated } }: Props) {
  if (status.stallAdvice === undefined || isOutdated) return null
  return (
    <section class="warnings" aria-label="What to do">
      <details>
        <summary>What to do if the missing members stay away</summary>
        <p class="muted">{status.stallAdvice}</p>
      </details>
    </section>
  )
}

export function Attendance({ swarm: { attendance } }: Props) {
  return attendance !== undefined && <section class="finding">Attendance: {attendance}.</section>
}
