/**
 * A target diagram with the aggregate at the centre. A member's distance from the centre shows how far its last vector
 * was from the aggregate. Attackers usually appear near the rim. The aggregate is only a point of reference: with
 * spokes and a hub, it would look like a server.
 */
import type { JSX } from 'preact'
import { listMembers, maxListedMembers } from '../large-swarm.ts'
import { hasLeft, type MemberView } from '../member-view.ts'
import { type Treatment, treatments } from '../treatment.ts'
import { Card } from './parts.tsx'

const outerRadius = 140

/** Up to this swarm size, every member gets a label. In a larger swarm, only members that the rule ignores get one. */
const maxLabels = 12

/**
 * Converts a member's distance from the aggregate to a radius in the picture, on a log scale. `distance` is 1 for a
 * typical member. Values of 4 or more lie on the rim.
 */
const radiusOf = (distance: number) =>
  40 + (outerRadius - 40) * Math.min(1, Math.log1p(distance) / Math.log1p(4))

/** Neighbours at the top and the bottom of the rim lie side by side, so their labels point away from each other. */
const outwards = (x: number) => (Math.abs(x) < 1 || Math.abs(x) > 90 ? 'middle' : x < 0 ? 'end' : 'start')

const isMostlyIgnored = ({ treatment, isIgnored }: MemberView) => isIgnored || treatment === 'mostly ignored'

/** Spreads the ignored members evenly among the others, so that their labels do not overlap. */
function withIgnoredApart(members: readonly MemberView[]): MemberView[] {
  return [...Map.groupBy(members, isMostlyIgnored).values()]
    .flatMap((group) => group.map((member, i) => ({ member, place: i / group.length })))
    .sort((a, b) => a.place - b.place)
    .map(({ member }) => member)
}

const Centre = () => <path class="centre" d="M-7,0H7M0,-7V7" />

export function Target({ members: all }: { readonly members: readonly MemberView[] }) {
  const present = all.filter((member) => !hasLeft(member))
  const isCrowded = present.length > maxLabels
  const isLarge = present.length > maxListedMembers
  const members = isLarge ? withIgnoredApart(present) : present
  const labelsIgnored = members.filter(isMostlyIgnored).length <= maxLabels / 2 || !isLarge
  return (
    <Card
      title="Who shapes the model?"
      width="narrow"
      aside={<span class="note">farther out: less like the others</span>}
    >
      <svg class="target" viewBox="-190 -165 380 330" role="img" aria-label={describe(members)}>
        <circle class="near" r={radiusOf(1.7)} />
        <circle class="ring" r={outerRadius} />
        {members.map((member, i) => {
          const { peer, name, isMissing, influence, treatment } = member
          const isIgnored = isMostlyIgnored(member)
          const angle = (2 * Math.PI * i) / members.length - Math.PI / 2
          const radius = isMissing ? outerRadius : radiusOf(influence?.distance ?? 1)
          const [x, y] = [radius * Math.cos(angle), radius * Math.sin(angle)]
          return (
            <g key={peer}>
              <g transform={`translate(${x} ${y})`}>
                <g transform={isLarge ? `scale(${isIgnored || member.hasFaults ? 0.8 : 0.5})` : undefined}>
                  {marks[treatment]()}
                </g>
                <title>{name}</title>
                {((isIgnored && labelsIgnored) || !isCrowded) && (
                  <text y={y < 0 ? -15 : 24} style={{ textAnchor: isCrowded ? outwards(x) : 'middle' }}>
                    {name.length > 15 ? `${name.slice(0, 7)}…${name.slice(-7)}` : name}
                  </text>
                )}
              </g>
            </g>
          )
        })}
        <Centre />
      </svg>
      <ul class="legend">
        <li>
          <svg class="mark" viewBox="-9 -9 18 18" aria-hidden="true">
            <Centre />
          </svg>
          combined update
        </li>
        {treatments
          .filter((treatment) => members.some((member) => member.treatment === treatment))
          .map((treatment) => (
            <li key={treatment}>
              <InlineMark treatment={treatment} />
              {treatment}
            </li>
          ))}
      </ul>
    </Card>
  )
}

const triangle = 'M0,-11 L10.5,8 L-10.5,8 Z'

/** Each treatment has its own shape, as shown in the legend, so that treatments never differ by colour alone. */
const marks: Record<Treatment, () => JSX.Element> = {
  counts: () => <circle class="honest" r={9} />,
  'ignored last round': () => <path class="absent" d={triangle} />,
  'mostly ignored': () => <path class="ignored" d={triangle} />,
  'broke the protocol': () => <path d="M-7,-7 L7,7 M-7,7 L7,-7" stroke="var(--ignored)" stroke-width="4.5" />,
  missing: () => <circle class="absent" r={8} />,
  'only evaluates': () => <rect x={-7} y={-7} width={14} height={14} fill="var(--muted)" />,
  'not measured': () => <path d="M0,-9 L9,0 L0,9 L-9,0 Z" fill="var(--muted)" />,
}

/** Draws the symbol for a treatment, such as a cross for faults, as an icon within a line of text. */
export function InlineMark({ treatment }: { readonly treatment: Treatment }) {
  return (
    <svg class="mark" viewBox="-12 -12 24 24" aria-hidden="true">
      {marks[treatment]()}
    </svg>
  )
}

function describe(members: readonly MemberView[]): string {
  const groups = treatments.flatMap((treatment) => {
    const names = members.filter((member) => member.treatment === treatment).map(({ name }) => name)
    return names.length === 0 ? [] : `${treatment}: ${listMembers(names)}`
  })
  return `${members.length} members by the distance of their updates from the combined one; ${groups.join('; ')}.`
}
