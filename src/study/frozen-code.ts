/**
 * A site's own code. It is copied once, and each run works in a fresh copy of that. So later edits change no run, and no
 * run resumes from the checkpoint of another.
 */

import { randomUUID } from 'node:crypto'
import { constants, existsSync } from 'node:fs'
import {
  copyFile,
  lstat,
  mkdir,
  readdir,
  readFile,
  readlink,
  realpath,
  rename,
  rm,
  symlink,
} from 'node:fs/promises'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { digestOfFile } from '../record/weights.ts'
import { keyPath } from '../state/state-directory.ts'
import { sha256, toHex } from '../util/digest.ts'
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
const environmentMarks = ['pyvenv.cfg', 'conda-meta']

export const frozenFolder = (data: string, digest: string): string => join(studyPaths(data).code, digest)

/** The file with the digest of each file of the code. Its own digest is that of the code, and the record has it. */
export const manifestPath = (data: string, digest: string): string => `${frozenFolder(data, digest)}.sha256`

/** Leaves out state directories, and lists Python environments and the `datasets` as links. */
export async function listCode(folder: string, datasets: readonly string[] = []): Promise<CodeListing> {
  const root = await realpath(folder)
  const realDatasets = await Promise.all(datasets.map((path) => realpath(path)))
  const listing: CodeListing = { root, folders: [], files: [], links: [], bytes: 0 }
  const visit = async (parent: string): Promise<void> => {
    for (const name of (await readdir(join(root, parent))).sort()) {
      const path = join(parent, name)
      const whole = join(root, path)
      if (skippedNames.includes(name) || existsSync(keyPath(whole))) continue
      const stats = await lstat(whole)
      const isEnvironment =
        name === 'node_modules' || environmentMarks.some((mark) => existsSync(join(whole, mark)))
      if (stats.isSymbolicLink()) listing.links.push({ path, target: await targetInCopy(root, whole) })
      else if (isEnvironment || realDatasets.includes(whole)) listing.links.push({ path, target: whole })
      else if (stats.isDirectory()) {
        listing.folders.push(path)
        await visit(path)
      } else if (stats.isFile() && !litter.test(name)) {
        listing.files.push(path)
        listing.bytes += stats.size
      }
    }
  }
  await visit('')
  return listing
}

/** A link within the code must lead into the copy, and any other link to its old target. */
async function targetInCopy(root: string, link: string): Promise<string> {
  const target = resolve(dirname(link), await readlink(link))
  // The target may name the folder by another path, or lead back into it through a further link.
  const inner = [target, await realpath(link).catch(() => target)].find((path) => isWithinFolder(root, path))
  return inner === undefined ? target : relative(dirname(link), inner) || '.'
}

export const isWithinFolder = (folder: string, path: string): boolean =>
  `${path}${sep}`.startsWith(`${folder}${sep}`)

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

/** Makes the working directory of a run. @throws STUDY_DAMAGED */
export async function copyFrozenCode(data: string, digest: string, work: string): Promise<void> {
  const listing = await verifyFrozenCode(data, digest)
  await rename((await copyInto(dirname(work), listing)).root, work)
}

/** The copy gets a temporary name, so that no run starts in one that a crash has left incomplete. */
async function copyInto(parent: string, listing: CodeListing): Promise<CodeListing> {
  const root = join(parent, `incomplete-${randomUUID()}`)
  await mkdir(root, { recursive: true })
  for (const path of listing.folders) await mkdir(join(root, path))
  for (const path of listing.files)
    await copyFile(join(listing.root, path), join(root, path), constants.COPYFILE_FICLONE)
  for (const { path, target } of listing.links) await symlink(target, join(root, path))
  return { ...listing, root }
}
