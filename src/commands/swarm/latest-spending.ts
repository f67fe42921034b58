/** A status is recorded only at intervals. So that of a killed member lacks its last charges, which its ledger has. */
import { Ledger } from '../../privacy/ledger.ts'
import { readLedgerFile } from '../../privacy/ledger-file.ts'
import type { PrivacyStatus } from '../../status/status.ts'
import { isCodedError } from '../../util/coded-error.ts'

/** Returns undefined if the ledger cannot be read, or has less than was recorded. Takes no lock. */
export async function readLatestSpending(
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
