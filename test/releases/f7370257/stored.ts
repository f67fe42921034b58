import { chmod, cp } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { keyPath } from '../../../src/daemon/state/state-directory.ts'

export const storedPath = (name: string) => fileURLToPath(new URL(`stored/${name}`, import.meta.url))

/** Copies a state directory. Git does not keep the key's permissions. */
export async function restoreDirectory(name: string, to: string): Promise<void> {
  await cp(storedPath(name), to, { recursive: true })
  await chmod(keyPath(to), 0o600)
}
