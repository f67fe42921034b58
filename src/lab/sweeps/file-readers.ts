/** Finds the runs whose attack or rule can read files. No digest covers those, so stored results may be outdated. */

import { type CodeInputs, readCodeInputs } from '../../util/code-inputs.ts'
import { codeOf } from '../scenarios/namesakes.ts'
import type { Arm } from '../scenarios/scenario.ts'
import { pathOfCode } from '../scenarios/with-scripts.ts'

/**
 * Returns the `CodeInputs.fileAccess` of each arm that has one.
 *
 * @param all the inputs of all the scenario's code. They stand in for code that has no file of its own
 */
export async function findFileReaders(arms: Iterable<Arm>, all: CodeInputs): Promise<Map<Arm, string>> {
  const readers = new Map<Arm, string>()
  if (all.fileAccess === undefined) return readers

  for (const arm of new Set(arms))
    for (const code of codeOf(arm.settings)) {
      const path = pathOfCode(code)
      const { fileAccess } = path === undefined ? all : await readCodeInputs([path])
      if (fileAccess !== undefined) readers.set(arm, fileAccess)
    }
  return readers
}
