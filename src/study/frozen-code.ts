/**
 * A site's own code. It is copied once, and each run works in a fresh copy of that. So later edits change no run, and no
 * run resumes from the checkpoint of another.
 */

import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readFile, readlink, realpath, rename, rm, symlink } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { type CopyEntry, copyEntries, NoRoomForCopy } from '../daemon/project/copy-entries.ts'
import { listEntries } from '../daemon/project/list-folder.ts'
import { hasPackages, isWithin } from '../daemon/project/paths.ts'
import { entriesOfShared } from '../daemon/project/tool-folders.ts'
import { showsIdentity } from '../daemon/state/key-place.ts'
import { digestOfFile } from '../results/record/weights.ts'
import { sha256, toHex } from '../util/digest.ts'
import { formatBytes } from '../util/format.ts'
import { unlessAbsent, writeFileAtomic } from '../util/write-file.ts'
import { studyError } from './errors.ts'
import { studyPaths } from './study-directory.ts'

export interface CodeListing {
  readonly root: string
  /** Paths are relative to `root`. */
  readonly folders: string[]
  readonly files: string[]
  /** A link with an absolute target leads out of the copy, so all runs share what it names. */
  readonly links: { readonly path: string; readonly target: string }[]
  bytes: number
}

const skippedNames = ['.git', '.medoid', '__pycache__']
/** Files that a file manager, an editor or NFS leaves in a folder that somebody has only looked at. */
const litter = /^(?:\.DS_Store|\._.*|Thumbs\.db|desktop\.ini|\.directory|\..*\.sw[op]|\.nfs[0-9a-f]{8,})$/s

export const frozenFolder = (data: string, digest: string): string => join(studyPaths(data).code, digest)

/** The file with the digest of each file of the code. Its own digest is that of the code, and the record has it. */
export const manifestPath = (data: string, digest: string): string => `${frozenFolder(data, digest)}.sha256`

/** Leaves out state directories, and lists environments, unreadable entries and the `datasets` as links. */
export async function listCode(folder: string, datasets: readonly string[] = []): Promise<CodeListing> {
  const root = await realpath(folder)
  const realDatasets = await Promise.all(datasets.map((path) => realpath(path)))
  const listing: CodeListing = { root, folders: [], files: [], links: [], bytes: 0 }
  const isSkipped = (path: string) => skippedNames.includes(basename(path)) || showsIdentity(path)
  const isLinked = (path: string) => hasPackages(path) || realDatasets.includes(path)

  for await (const { path: whole, kind, stats } of listEntries(
    root,
    (path) => isSkipped(path) || isLinked(path),
  )) {
    if (whole === root || isSkipped(whole)) continue

    const path = relative(root, whole)
    if (stats.isSymbolicLink()) listing.links.push({ path, target: await targetInCopy(root, whole) })
    else if (kind === 'shared') listing.links.push({ path, target: whole })
    else if (kind === 'folder') listing.folders.push(path)
    else if (kind === 'file' && !litter.test(basename(path))) {
      listing.files.push(path)
      listing.bytes += stats.size
    }
  }
  return listing
}

/** A link within the code must lead into the copy, and any other link to its old target. */
async function targetInCopy(root: string, link: string): Promise<string> {
  const target = resolve(dirname(link), await readlink(link))
  // The target may name the folder by another path, or lead back into it through a further link.
  const inner = [target, await realpath(link).catch(() => target)].find((path) => isWithin(root, path))
  return inner === undefined ? target : relative(dirname(link), inner) || '.'
}

/** The manifest has the format of `sha256sum`. */
export async function digestOfCode({ root, files }: CodeListing) {
  let manifest = ''
  for (const path of files) manifest += `${await digestOfFile(join(root, path))}  ${path}\n`
  return { manifest, digest: toHex(sha256(manifest)) }
}

/** Whether `listing` has the code that was frozen under `digest`. Up to 0.5.0, that digest also covered litter. */
export async function hasFrozenContents(
  data: string,
  digest: string,
  listing: CodeListing,
): Promise<boolean> {
  const current = await digestOfCode(listing)
  if (current.digest === digest) return true
  const stored = (await readFile(manifestPath(data, digest), 'utf8').catch(unlessAbsent)) ?? ''
  const lines = stored
    .split(/(?<=\n)/)
    .filter((line) => !litter.test(basename(line.slice(digest.length + 2, -1))))
  return toHex(sha256(stored)) === digest && lines.join('') === current.manifest
}

/** Copies the code into the study's directory, and returns its digest. */
export async function freezeCode(data: string, listing: CodeListing): Promise<string> {
  const { digest: current } = await digestOfCode(listing)
  if (existsSync(frozenFolder(data, current))) {
    await replaceLinks(frozenFolder(data, current), listing)
    return current
  }
  const copy = await copyInto(studyPaths(data).code, listing)
  // The original may have changed meanwhile, for example if it holds a log.
  const { manifest, digest } = await digestOfCode(copy)
  await writeFileAtomic(manifestPath(data, digest), manifest)
  await rename(copy.root, frozenFolder(data, digest))
  return digest
}

/** The digest covers no links, so the same frozen copy must serve code in which only a link has changed. */
async function replaceLinks(frozen: string, { links }: CodeListing): Promise<void> {
  for (const { path } of (await listCode(frozen)).links) await rm(join(frozen, path))
  for (const { path, target } of links) {
    await mkdir(dirname(join(frozen, path)), { recursive: true })
    await symlink(target, join(frozen, path))
  }
}

/** @throws STUDY_DAMAGED unless the frozen code still has its digest */
export async function verifyFrozenCode(data: string, digest: string): Promise<CodeListing> {
  const path = frozenFolder(data, digest)
  const listing = existsSync(path) ? await listCode(path) : undefined
  if (listing !== undefined && (await hasFrozenContents(data, digest, listing))) return listing
  const remedy = 'Move that folder away, and start once with --new-code'
  throw studyError({ code: 'STUDY_DAMAGED', path, reason: 'the frozen code has changed', remedy })
}

/** Makes the working directory of a run. @throws STUDY_DAMAGED, STUDY_NO_ROOM */
export async function copyFrozenCode(data: string, digest: string, work: string): Promise<void> {
  const listing = await verifyFrozenCode(data, digest)
  await rename((await copyInto(dirname(work), listing, listing.links.flatMap(entriesOfLink))).root, work)
}

/** Returns the originals that the links of the frozen code lead to. All runs share them. */
export async function sharedOriginals(data: string, digest: string): Promise<string[]> {
  const { links } = await listCode(frozenFolder(data, digest))
  return links.map(({ target }) => target).filter((target) => isAbsolute(target))
}

/** In a run, the packages of a workspace must come from the frozen code, although node_modules is not frozen. */
function entriesOfLink({ path, target }: CodeListing['links'][number]): CopyEntry[] {
  if (basename(path) !== 'node_modules' || !target.endsWith(`/${path}`) || !isAbsolute(target))
    return [{ kind: 'link', path, target }]

  const original = target.slice(0, -path.length)
  return entriesOfShared(target, original).map((entry) =>
    entry.kind === 'shared'
      ? { kind: 'link', path: relative(original, entry.path), target: entry.path }
      : { ...entry, path: relative(original, entry.path) },
  )
}

/** The copy gets a temporary name, so that no run starts in one that a crash has left incomplete. */
async function copyInto(
  parent: string,
  listing: CodeListing,
  links: readonly CopyEntry[] = listing.links.map((link) => ({ kind: 'link', ...link })),
): Promise<CodeListing> {
  const root = join(parent, `incomplete-${randomUUID()}`)
  await mkdir(root, { recursive: true })

  // `requireStudyRoom` has counted the bytes.
  const entries: CopyEntry[] = [
    ...listing.folders.map((path) => ({ kind: 'folder', path }) as const),
    ...listing.files.map((path) => ({ kind: 'file', path, bytes: 0 }) as const),
    ...links,
  ]
  await copyEntries(entries, listing.root, root).catch((cause: unknown) => {
    if (!(cause instanceof NoRoomForCopy)) throw cause
    const reason = `a copy of the code needs ${formatBytes(listing.bytes)}`
    throw studyError({ code: 'STUDY_NO_ROOM', reason }, { cause })
  })
  return { ...listing, root }
}
