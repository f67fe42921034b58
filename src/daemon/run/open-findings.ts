/** Logs findings, and keeps them across restarts and `--rounds`. */
import { resolve } from 'node:path'
import * as z from 'zod'
import { labelCheckText } from '../../results/dashboard/label-check-text.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { logLineOf } from '../../util/log.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import type { RosterService } from '../membership/roster-service.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { jsonFile } from '../state/stored-file.ts'
import { type Findings, findingsState } from '../status/findings.ts'

interface RunIds {
  readonly run: string
  /** The run that the swarm's settings continue. */
  readonly previousRun: string | undefined
  /** Whether this start has left the stored run by `--rounds`. After a missed run, that is not `previousRun`. */
  readonly hasLeftStoredRun: boolean
}

export async function openFindings(
  peer: PeerContext,
  findings: Findings,
  rosters: RosterService,
  { run, previousRun, hasLeftStoredRun }: RunIds,
): Promise<void> {
  const { data, options, log, cleanup } = peer
  const file = jsonFile(data, 'findings.json', findingsState.extend({ run: z.string() }))
  const stored = await file.read()
  const isCarriedOver = stored && (hasLeftStoredRun || [run, previousRun].includes(stored.run))
  let writing = Promise.resolve()
  const store = () => {
    writing = file.write({ ...findings.state, run }).catch((error) => log.debug(reasonOf(error)))
  }
  findings.begin({
    stored: isCarriedOver ? stored : undefined,
    judgesUpdates: options.learner !== undefined,
    attackers: () =>
      (rosters.status()?.equivocators ?? []).map((member) => ({
        member,
        command: medoidCommand('members', 'remove', member, '--data', resolve(data)),
      })),
    onChange(news) {
      if (news) log.warn(...logLineOf(news))
      store()
    },
    onWithdrawn: (code, peer) => log.info(`the finding ${code} is withdrawn`, { peer }),
    onLabelCheck(state) {
      // Equal labels are often a mistake in reading them. The other reasons are normal.
      if (state !== 'checked') log[state === 'one-class' ? 'warn' : 'info'](`labels ${labelCheckText(state)}`)
    },
  })
  if (stored && stored.run !== run) store()
  cleanup.add(() => {
    // The counts in a standing finding have grown since it was stored.
    if (findings.all.length > 0) store()
    return writing
  })
}
