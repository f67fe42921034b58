/** Before a peer asks to join, makes sure that the run keeps the member's promise, and opens the ledger of its data. */

import { dirname } from 'node:path'
import { type Bookmark, describeContents, placesOf, writeBookmark } from '../../privacy/bookmarks.ts'
import { accessing, privacyError } from '../../privacy/errors.ts'
import { Ledger } from '../../privacy/ledger.ts'
import { type LocatedLedger, lockLedger, peekAtLedger } from '../../privacy/open-ledger.ts'
import { planRun } from '../../privacy/spending.ts'
import { privacyTarget, protectedUnit, withoutNoise } from '../../settings/swarm-file/private-swarm.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { makeDirectory } from '../../util/write-file.ts'
import { type MemberPrivacy, PrivateRun } from '../learner/private-run.ts'
import type { KnownSwarm, SwarmOrigin } from '../membership/find-swarm.ts'
import { removeWithChecksumFile } from '../state/damage/checksum-file.ts'
import { findExposure } from '../state/exposed-secret.ts'
import { ignoreSecret } from '../state/ignore-files.ts'
import { bookmarkPath, dataFactsPath, firstModelPath } from '../state/state-directory.ts'
import { localLocksWarning } from './local-locks.ts'
import type { PeerContext } from './open-peer.ts'
import { bringsLearner } from './options.ts'
import {
  checkPrivateLearner,
  checkPrivateMember,
  type PrivacyChoices,
  readPrivacyChoices,
  requireNoPromise,
} from './privacy-choices.ts'

/**
 * Returns undefined if the swarm is not private.
 *
 * @param isDry whether only to check: no ledger or bookmark is written, and the result must not be used
 * @throws PRIVACY_*
 */
export async function openPrivacy(
  { options: given, data, log, cleanup }: Pick<PeerContext, 'options' | 'data' | 'log' | 'cleanup'>,
  swarm: KnownSwarm,
  { isDry = false } = {},
): Promise<MemberPrivacy | undefined> {
  const { settings, protocol } = swarm
  const options = { ...given, data, isMember: swarm.membership !== undefined }
  const isBound = options.isMember || swarm.isContinuing === true
  const choices = await readPrivacyChoices({ ...options, isMember: isBound })
  const target = privacyTarget(swarm, choices.epsilon)
  const noiseless = withoutNoise(settings)
  if (target === undefined || noiseless === undefined) {
    await requireNoPromise(options, choices)
    checkPrivateLearner(swarm, options.learner)
    return undefined
  }
  if (options.attack?.kind.skipsNoise) {
    await requireNoPromise(options, choices, `The attack ${options.attack.kind.text} trains without noise`)
    checkPrivateMember(swarm, { learner: options.learner, learnerFor: options.learnerFor }, choices)
    return { mechanism: noiseless, guard: (learner) => learner, status: () => undefined }
  }
  checkPrivateMember(swarm, options, choices)

  const before = choices.remembered?.epsilon
  // The printed command to join has the founder's epsilon.
  if (!options.isMember && before !== undefined && target.epsilon > before)
    log.warn(`--epsilon replaces this member's earlier limit of ${before}. Leave it out to keep that`)
  if (!isBound) await removeOldFiles(data, swarm, options.origin)
  const located = await (isDry ? peekAtLedger : lockLedger)(choices)
  cleanup.add(located.release)
  const unguarded = localLocksWarning(dirname(located.path))
  if (unguarded) log.warn(unguarded)
  if (!isDry) ignoreSecret(located.path)
  // A peer creates its ledger before it asks to join.
  if (located.ledger === undefined && options.isMember)
    throw privacyError({ code: 'PRIVACY_LEDGER_MISSING', ledger: located.path, namedBy: data })
  const found = located.ledger
  const budget = found?.budgetFor(options.budget, target.epsilon) ?? options.budget ?? target.epsilon
  const isDefault = options.budget === undefined
  const isKept = found?.budget === budget && (isDefault || found.length > 0)
  const create = async () =>
    isDry
      ? Ledger.draft(located.path, budget)
      : Ledger.create(located.path, { budget, isDefault }, found?.heldOutKey)
  const ledger = isKept ? found : await create()
  const exposure = isDry ? undefined : await findExposure(located.path)
  if (exposure) log.warn(...logLineOf(exposure))
  const mark = isDry ? async () => {} : await openBookmarks(ledger, located, { choices, data, log })

  const stored = ledger.runOf(swarm.id)
  const run = stored ?? planRun({ ...target, swarm: swarm.id, unit: protectedUnit(settings) })
  // A returning member may stay for the model even if it can pay for nothing.
  if (!options.isMember || stored === undefined) ledger.requireRoomFor(run)
  if (!options.isMember && stored !== undefined && stored.charged >= stored.steps)
    throw privacyError({ code: 'PRIVACY_RUN_SPENT', ledger: ledger.path })
  const privateRun = new PrivateRun({
    ledger,
    run,
    limit: Math.min(run.epsilon, target.epsilon),
    clip: noiseless.clip,
    local: protocol.localSteps ?? 1,
    isDeclared: bringsLearner(options),
    mark,
    log,
  })
  cleanup.add(() => privateRun.close())
  return privateRun
}

/** Members may ask for these files. In a directory that was used before, they can stem from a swarm without privacy. */
async function removeOldFiles(data: string, { modelKind }: KnownSwarm, origin: SwarmOrigin): Promise<void> {
  await removeWithChecksumFile(dataFactsPath(data))
  if (origin.kind !== 'found' || modelKind !== 'file') await removeWithChecksumFile(firstModelPath(data))
}

/** Writes the bookmarks of the state directory and of the data, and returns the function that brings them up to date. */
async function openBookmarks(
  ledger: Ledger,
  { known }: LocatedLedger,
  { choices, data, log }: { readonly choices: PrivacyChoices; readonly data: string; readonly log: Log },
): Promise<() => Promise<void>> {
  const { dataset, epsilon, unit } = choices
  const bookmark = (): Bookmark => ({ dataset, ledger: ledger.path, id: ledger.id, length: ledger.length })
  const markState = () => writeBookmark(bookmarkPath(data), { ...bookmark(), epsilon, unit })
  await markState()
  if (dataset === undefined) return markState
  if (known !== undefined && known.id !== ledger.id) {
    log.warn('another ledger has charges for these data, which this one does not count', {
      other: known.ledger,
    })
    if (known.dataset === dataset) return markState
  }
  const places = placesOf(dataset)
  const contents = await describeContents(dataset, ledger.id, known)
  const markData = () => writeBookmark(places.bookmark, { ...bookmark(), ...contents })
  try {
    await accessing(places.bookmark, () => makeDirectory(dirname(places.bookmark), { mode: 0o700 }))
    await markData()
  } catch (error) {
    log.warn('later runs on these data will find this ledger only with --ledger', { reason: reasonOf(error) })
    return markState
  }
  return () => markState().then(markData)
}
