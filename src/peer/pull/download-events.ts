/** The reasons for which a download waits, starts or is left out, as the log gives them at the level `debug`. */
import type { Envelope } from '../../gossip/announcement.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'

const downloadEvents = {
  'awaits-room': 'waits, because this member holds enough payloads of that member in advance',
  'awaits-round': 'waits, because this member does not need that round yet',
  'awaits-own': "waits for this member's own payload, which may be equal",
  'own-is-late': "stops waiting, because this member's own payload is late",
  'awaits-digests': "waits for the other members' digests, which may outvote it",
  'awaits-equal': 'waits for the download of an equal payload',
  'left-out': 'waits, because its sender is left out, and the other payloads may be a quorum',
  known: 'is not needed, because this member has an equal payload',
  outvoted: 'is not needed, because enough members have announced one other payload',
  asks: 'asks a member',
  stalled: 'has stalled at a member',
  slow: 'was too slow at a member',
  nothing: 'got nothing from a member',
  done: 'is complete',
} as const

export type DownloadEvent = keyof typeof downloadEvents

/** @param server the member that was asked for the payload */
export function describeDownload(
  { from, tag }: Pick<Envelope, 'from' | 'tag'>,
  event: DownloadEvent,
  server?: PeerId,
): string {
  const suffix = server === undefined ? '' : `: ${server}`
  return `the download of ${formatTag(tag)} of ${from} ${downloadEvents[event]}${suffix}`
}
