/** Spreads the members of a rehearsal over the GPUs of this machine. */
import { findGraphicsCards, type GraphicsCard } from '../../model/engines/graphics-cards.ts'

/**
 * Returns a function that gives the variables to add for a member, by its number from 1. Each member sees the same
 * GPUs, but its list begins at another one. So `cuda:0` differs, and a script for several GPUs still finds them all.
 */
export function shareGpus(
  memberCount: number,
  env = process.env,
  cards: readonly GraphicsCard[] = findGraphicsCards({ env }),
): (member: number) => NodeJS.ProcessEnv {
  const gpus = gpusToShare(env.CUDA_VISIBLE_DEVICES, cards)
  if (gpus.length < 2) return () => ({})
  const gpusPerMember = Math.max(1, Math.floor(gpus.length / memberCount))
  return (member) => {
    const first = ((member - 1) * gpusPerMember) % gpus.length
    return { CUDA_VISIBLE_DEVICES: [...gpus.slice(first), ...gpus.slice(0, first)].join() }
  }
}

function gpusToShare(listed: string | undefined, cards: readonly GraphicsCard[]): string[] {
  const nvidia = cards.filter(({ number }) => number !== undefined)
  const ready = nvidia.filter(({ obstacle }) => obstacle === undefined)
  if (listed === undefined) {
    // A workstation often has a small GPU for its display, on which a member would run out of memory.
    const areAlike = ready.every(({ name }) => name === ready[0]?.name)
    return areAlike ? ready.map(({ number }) => `${number}`) : []
  }
  // CUDA ignores everything from the first entry that names no GPU, so such an entry must not move to the front.
  const entries = listed.split(',').map((entry) => entry.trim())
  if (nvidia.length > 0 && !listed.startsWith('MIG-')) return entries.slice(0, ready.length)
  return entries.every((entry) => /^(\d+$|GPU-|MIG-)/.test(entry)) ? entries : []
}
