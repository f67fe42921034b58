import { isCodedError } from '../../../src/util/coded-error.ts'

/** Decodes any bytes. Returns whether they were accepted, and throws only if it has found a defect. */
export type Target = (bytes: Buffer) => boolean | Promise<boolean>

/** A file in `targets/`. */
export interface TargetModule {
  readonly fuzz: Target
  /** Closes the target's sockets. */
  readonly close?: () => Promise<void>
}

/** A target for a decoder that refuses its input with a coded error. */
export function refusing(decode: (bytes: Buffer) => unknown): Target {
  return async (bytes) => {
    try {
      await decode(bytes)
      return true
    } catch (error) {
      if (isCodedError(error)) return false
      throw error
    }
  }
}

/** A target whose first byte chooses one of `targets`. Add new ones at the end, so that the corpus stays valid. */
export function oneOf(...targets: readonly Target[]): Target {
  return async (bytes) => targets[bytes[0] ?? 0]?.(bytes.subarray(1)) ?? false
}
