/** A status is recorded only at intervals. So that of a killed member lacks its last charges, which its ledger has. */
import { Ledger } from '../../privacy/ledger.ts'
import { readLedgerFile } from '../../privacy/ledger-file.ts'
import { isCodedError } from '../../util/coded-error.ts'
import type { RunState } from '../status/run-content.ts'
import type { DaemonStatus, PrivacyStatus } from '../status/status.ts'

export interface LatestSpending extends Pick<DaemonStatus, 'privacy'> {
  /** Whether a stopped member may have spent more than `privacy` says, because its ledger does not confirm it. */
  readonly isSpendingUnconfirmed?: true
}

/** Completes the recorded status of a member that has not finished its run. */
export async function withLatestSpending<Status extends DaemonStatus>(
  status: Status,
): Promise<Status & LatestSpending> {
  if (status.privacy === undefined) return status
  const privacy = await readLatestSpending(status.privacy, status.swarm.id)
  return privacy === undefined ? { ...status, isSpendingUnconfirmed: true } : { ...status, privacy }
}

/** Does so for each such member of a recorded run. */
export async function withLatestSpendingOfAll(state: RunState): Promise<RunState> {
  if (state.kind !== 'swarm') return state
  const peers = state.peers.map(async (peer) =>
    peer.status === undefined || peer.status.phase === 'done'
      ? peer
      : { ...peer, status: await withLatestSpending(peer.status) },
  )
  return { ...state, peers: await Promise.all(peers) }
}

/** Returns undefined if the ledger cannot be read, or has less than was recorded. Takes no lock. */
async function readLatestSpending(
  recorded: PrivacyStatus,
  swarmId: string,
): Promise<PrivacyStatus | undefined> {
  const ledger = await readLedger(recorded.ledger)
  if (ledger === undefined) return undefined

  const run = ledger.runOf(swarmId)
  if ((run?.charged ?? 0) < recorded.steps) return undefined
  return run === undefined ? recorded : { ...recorded, ...ledger.spendingOf(run) }
}

async function readLedger(path: string): Promise<Ledger | undefined> {
  try {
    const contents = await readLedgerFile(path)
    return contents && new Ledger(path, contents)
  } catch (error) {
    // The next start reports the error, with its remedy.
    if (isCodedError(error)) return undefined
    throw error
  }
}
