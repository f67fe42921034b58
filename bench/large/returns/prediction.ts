/** Reads the predictions from the output of `medoid doctor --json`, as an operator sees them. */

/** Sizes are in bytes. */
export type Prediction = Readonly<Record<'copy' | 'memory' | 'disk' | 'round' | 'run' | 'comeback', number>>

const units = ['B', 'kB', 'MB', 'GB', 'TB']

export function readPrediction(output: string): Prediction {
  const bytesBefore = (words: string) => {
    const [, value, unit] = new RegExp(`([\\d.]+) (${units.join('|')}) ${words}`).exec(output) ?? []
    if (unit === undefined) throw new Error(`doctor names no size before "${words}":\n${output}`)
    return Number(value) * 1000 ** units.indexOf(unit)
  }
  return {
    copy: 4 * Number(/([\d,]+) numbers are exchanged/.exec(output)?.[1]?.replaceAll(',', '')),
    memory: bytesBefore('of memory'),
    disk: bytesBefore('of disk'),
    round: bytesBefore('in a round'),
    run: bytesBefore('in the run'),
    comeback: bytesBefore('more'),
  }
}
