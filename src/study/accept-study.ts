/** Binds a directory to the study and the code that its operator has accepted by starting `study up`. */

import { isAbsolute } from 'node:path'
import { writeWithChecksumFile } from '../daemon/state/damage/checksum-file.ts'
import { isPresent } from '../daemon/state/damage/unreadable-file.ts'
import { readKey } from '../daemon/state/key.ts'
import { readMembership, writingDirectory } from '../daemon/state/state-directory.ts'
import type { Identity } from '../peer/identity.ts'
import { checkNewSwarm } from '../settings/swarm-file/mda-on-models.ts'
import { resolveUncheckedSwarm } from '../settings/swarm-file/resolve-swarm.ts'
import { parseSettingsYaml } from '../settings/swarm-file/swarm-file.ts'
import { isCodedError } from '../util/coded-error.ts'
import { formatBytes } from '../util/format.ts'
import { valueAt } from '../util/settings-table.ts'
import { firstDifference } from './difference.ts'
import { requireStudyRoom } from './disk.ts'
import { studyError } from './errors.ts'
import { type CodeListing, freezeCode, hasFrozenContents, verifyFrozenCode } from './frozen-code.ts'
import { quoteValue } from './run-settings.ts'
import type { SiteOptions } from './site.ts'
import {
  readAcceptedStudy,
  readStudyJson,
  siteFileSchema,
  studyPaths,
  writeStudyJson,
} from './study-directory.ts'
import { parseStudyFile, type Study, textWithDefaults } from './study-file.ts'

/** Before the first run and the first change of the sites, an operator may still correct the file. */
function hasBegun(data: string): boolean {
  const { runs, siteChanges } = studyPaths(data)
  return [runs, siteChanges].some((path) => isPresent(path))
}

/**
 * Returns `study` with the defaults that this site has accepted, if it is then the study that has begun in `data`.
 * Another release may have chosen them, and the study's id depends on them.
 *
 * @throws STUDY_DAMAGED
 */
export async function withAcceptedDefaults(data: string, study: Study): Promise<Study> {
  if (!isPresent(studyPaths(data).accepted) || !hasBegun(data)) return study
  const accepted = await readAcceptedStudy(data)
  const written = parseSettingsYaml(study.text)
  const defaults = Object.entries(study.defaults).flatMap(([path, today]) => {
    const [stated, stored] = [written, accepted.settings].map((all) => valueAt(all, path.split('.')))
    // A default may complete a stated value, but no other stored value may replace it.
    return stored === undefined || (stated !== undefined && stored !== today) ? [] : [[path, stored]]
  })
  try {
    const begun = parseStudyFile(study.text, Object.fromEntries(defaults))
    return begun.id === accepted.id ? begun : study
  } catch (error) {
    if (isCodedError(error)) return study
    throw error
  }
}

/** @param mayBeNew whether a site that the file does not list may wait for a vote @throws STUDY_NOT_LISTED, PEER_KEY_* */
export async function readSiteKey(data: string, study: Study, mayBeNew = false): Promise<Identity> {
  const identity = await readKey(data)
  const hasSeenVote = isPresent(studyPaths(data).siteChanges)
  if (identity === undefined || !(study.sites.includes(identity.peer) || mayBeNew || hasSeenVote))
    throw studyError({ code: 'STUDY_NOT_LISTED', data })
  return identity
}

interface AcceptOptions
  extends Pick<SiteOptions, 'data' | 'study' | 'identity' | 'maxDiskBytes' | 'outsideProof' | 'log'> {
  readonly listing: CodeListing
  /** Whether `listing` replaces the code that an earlier start has frozen. */
  readonly isNewCode: boolean
}

/** Returns the digest of the code for new runs. The caller must hold the study's lock. @throws STUDY_* */
export async function acceptStudy(options: AcceptOptions): Promise<string> {
  const { data, study, identity, outsideProof } = options
  const paths = studyPaths(data)
  const stored = await readStudyJson(paths.site, siteFileSchema)
  const accepted = isPresent(paths.accepted) ? await readAcceptedStudy(data) : undefined
  await refuseOtherUse(options, accepted, stored?.peer)
  if (accepted?.id !== study.id) {
    const filled = { written: parseSettingsYaml(study.text), chosen: study.defaults }
    checkNewSwarm({ ...resolveUncheckedSwarm(study.settings), filled })
  }
  return writingDirectory(data, async () => {
    const code = await chooseCode(options, stored?.code)
    await verifyFrozenCode(data, code)
    // A plain restart writes nothing, so it also works on a full disk.
    if (code !== stored?.code || outsideProof !== stored.outsideProof)
      await writeStudyJson(paths.site, { peer: identity.peer, code, outsideProof })
    if (accepted?.id !== study.id) await writeWithChecksumFile(paths.accepted, textWithDefaults(study))
    return code
  })
}

async function refuseOtherUse(
  { data, study, identity }: AcceptOptions,
  accepted: Study | undefined,
  peer = identity.peer,
): Promise<void> {
  const refuse = (holds: string) => studyError({ code: 'STUDY_OTHER_DIRECTORY', data, holds })
  if ((await readMembership(data)) !== undefined) throw refuse('a run of medoid up')
  if (peer !== identity.peer) throw refuse(`the history of another site, ${peer}`)
  if (accepted === undefined || !hasBegun(data)) return
  const difference = firstDifference(JSON.parse(accepted.description), JSON.parse(study.description))
  if (difference === undefined) return
  const { path, ours, theirs } = difference
  throw refuse(`another study, in which ${path} is ${quoteValue(ours)}, not ${quoteValue(theirs)}`)
}

async function chooseCode(
  { data, listing, isNewCode, maxDiskBytes, log }: AcceptOptions,
  frozen: string | undefined,
): Promise<string> {
  if (frozen !== undefined && !isNewCode) {
    if (!(await hasFrozenContents(data, frozen, listing)))
      log.warn(
        `${listing.root} has changed, but runs keep the frozen code. To accept the change, start once with --new-code`,
      )
    return frozen
  }
  log.info(`freezing the code in ${listing.root}`, {
    files: listing.files.length,
    size: formatBytes(listing.bytes),
  })
  await requireStudyRoom(data, listing.bytes, maxDiskBytes)
  const shared = listing.links.filter(({ target }) => isAbsolute(target)).map(({ path }) => path)
  if (shared.length > 0)
    log.info(`these are linked and not frozen, so all runs share them: ${shared.join(', ')}`)
  return freezeCode(data, listing)
}
