import type { PinnedPackage } from './wheel/platforms.ts'

/** Unpacks a package from npm's cache or registry into a new folder in `scratch`, and returns that folder. */
export function download(pinned: PinnedPackage, scratch: string): string
