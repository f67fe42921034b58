/**
 * Finds the nodes that CUDA's provider leaves to the CPU. ONNX Runtime for Node.js tells this only in its verbose log,
 * which native code writes to stderr. So a child process gets a file as its stderr, and reads that file back.
 */
import { randomUUID } from 'node:crypto'
import { fstatSync, openSync, readSync, unlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** The number of nodes of each operator, such as `{ Celu: 2 }`. */
export type OperationCounts = Readonly<Record<string, number>>

/**
 * Returns the descriptor of a file without a name, for the stderr of a child; undefined if no file can be made. A pipe
 * would lose lines whenever it is full, because Node.js makes it non-blocking.
 */
export function openLogFile(): number | undefined {
  const path = join(tmpdir(), `medoid-${randomUUID()}.log`)
  try {
    const file = openSync(path, 'ax+', 0o600)
    unlinkSync(path)
    return file
  } catch {
    return undefined
  }
}

/** The log of the largest graph (200,000 nodes) and its loop has about 70 MB. */
const maxLogBytes = 2 ** 28

/**
 * Returns a function that reads the placements which this process has logged since this call. Its stderr must be a file
 * from `openLogFile`, and its engine must have the option `logsPlacement`.
 */
export function watchPlacement(): () => OperationCounts | undefined {
  const start = fstatSync(2).size
  return () => {
    const length = fstatSync(2).size - start
    if (length === 0 || length > maxLogBytes) return undefined
    const log = Buffer.alloc(length)
    readSync(2, log, 0, length, start)
    return cpuOperationsIn(log.toString())
  }
}

/**
 * Returns the operators that the log places on the CPU, each with its greatest count in one graph; undefined if the log
 * has no placement. A graph that is wholly on the CPU has no list of nodes, but its `Loop` (loop.ts) has one.
 */
export function cpuOperationsIn(log: string): OperationCounts | undefined {
  const [, ...placements] = log.split(/ placed on (?=\[\w+ExecutionProvider\]\. Number of nodes)/)
  if (placements.length === 0) return undefined
  const counts = new Map<string, number>()
  for (const placement of placements.filter((text) => text.startsWith('[CPU'))) {
    const nodes = placement.matchAll(/VerifyEachNodeIsAssignedToAnEp\] {3}(\w{1,64}) \(/g)
    for (const [operation, { length }] of Map.groupBy(nodes, ([, name = '']) => name))
      counts.set(operation, Math.max(length, counts.get(operation) ?? 0))
  }
  return Object.fromEntries(counts)
}

/** Returns the warning for a graph on `cuda`; undefined if all its nodes are on the card. */
export function describePlacement(cpuOperations: OperationCounts | undefined): string | undefined {
  if (cpuOperations === undefined)
    return `ONNX Runtime did not tell which nodes it leaves to the CPU. Check that this user can write to ${tmpdir()}`
  const counts = Object.entries(cpuOperations).map(([operation, count]) => `${count} ${operation}`)
  if (counts.length === 0) return undefined
  return `CUDA's provider leaves these nodes of the gradient to the CPU: ${counts.join(', ')}. They run on one thread, and their values are copied between GPU and CPU in every step. If training is slow, export the model without these operators`
}
