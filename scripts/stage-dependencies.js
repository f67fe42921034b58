// Installs new dependencies beside the present ones, so that those outlive a failure. It must run on Node.js 20.
// All happens inside node_modules, which may be a link or a mounted volume.
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const modules = join(root, 'node_modules')
const stageName = '.set-up'

/** A small copy of the clone, in which npm and scripts/node/install.js run. */
export const stage = join(modules, stageName)
const previous = join(stage, 'previous')

/** npm's list of the installed packages marks an installation as complete. */
const listName = '.package-lock.json'

export function createStage() {
  mkdirSync(previous, { recursive: true })
  for (const name of ['package.json', 'package-lock.json', '.npmrc', 'scripts'])
    if (existsSync(join(root, name))) cpSync(join(root, name), join(stage, name), { recursive: true })
}

export function removeStage() {
  rmSync(stage, { recursive: true, force: true })
}

export function useStagedDependencies() {
  moveContents(modules, previous)
  moveContents(join(stage, 'node_modules'), modules)
}

/** Undoes `useStagedDependencies`, unless the previous installation was incomplete. */
export function restorePreviousDependencies() {
  if (!existsSync(join(previous, listName))) return
  moveContents(modules, join(stage, 'node_modules'))
  moveContents(previous, modules)
}

/** The list leaves first and arrives last, so that the next set-up notices a move that was cut short. */
function moveContents(from, to) {
  const [list, listOnItsWay] = [join(from, listName), join(stage, listName)]
  const hasList = existsSync(list)
  if (hasList) move(list, listOnItsWay)
  for (const name of readdirSync(from)) if (name !== stageName) move(join(from, name), join(to, name))
  if (hasList) move(listOnItsWay, join(to, listName))
}

function move(from, to) {
  try {
    renameSync(from, to)
  } catch (error) {
    // A container cannot rename the folders of its image.
    if (error.code !== 'EXDEV') throw error
    cpSync(from, to, { recursive: true, verbatimSymlinks: true })
    rmSync(from, { recursive: true })
  }
}
