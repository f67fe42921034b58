/** The members that need the operator's attention: the findings about them, and who was absent. */
import { listMembers } from '../large-swarm.ts'
import type { SwarmView } from '../swarm-view.ts'
import { Card, Disclosure } from './parts.tsx'

interface Props {
  readonly swarm: SwarmView
}

/** Stands for the findings and the attendance of a large swarm. */
export function Attention({ swarm: { concerns, findings, attendance, nameOf, status } }: Props) {
  const isOwn = (text: string) => text.startsWith(`${nameOf(status.peer)}:`)
  const others = findings.filter((text) => !isOwn(text))
  return (
    <Card title="Who needs attention?">
      {findings.filter(isOwn).map((text) => (
        <p key={text} class="warning fault">
          {text}
        </p>
      ))}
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

export function Findings({ swarm: { findings } }: Props) {
  return findings.map((text) => (
    <section key={text} class="warning finding">
      {text}
    </section>
  ))
}

export function Attendance({ swarm: { attendance } }: Props) {
  return attendance !== undefined && <section class="finding">Attendance: {attendance}.</section>
}
