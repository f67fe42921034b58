/** Explains a start of `medoid up` that has trained nothing, because its state directory held the finished run. */

import { identityPath } from '../../daemon/state/key-place.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { underLabel } from '../../util/terminal/terminal.ts'

type Settings = Pick<SwarmSettings, 'membership' | 'privacy' | 'studyRun'>

export function repeatedRunLines(data: string, peer: PeerId, settings: Settings): string[] {
  const { membership, privacy, studyRun } = settings
  const note = `note    nothing was trained: ${data} already held this finished run, and these are its results`
  // A study chooses the directories of its runs itself.
  if (studyRun !== undefined) return [note]

  const isNamed = JSON.stringify(membership).includes(peer)
  return [
    note,
    ...underLabel('afresh  ', [
      'to train from the start, every member passes a new directory with --data, which keeps this run',
      'the founder starts with --swarm FILE, and the others with the new join command that it prints',
      ...(isNamed
        ? [`the swarm lists this member, so first copy ${identityPath(data)} into that directory`]
        : []),
      ...(membership.policy === 'listed' && !isNamed
        ? [
            'the swarm lists the others, so each first copies its identity.key or medoid-key.txt into its new directory',
          ]
        : []),
      // A ledger knows a run by its swarm's id, which stays if the founder keeps its key.
      ...(privacy
        ? ['first set another name in the swarm file; the new run spends more of the privacy budget']
        : []),
    ]),
  ]
}
