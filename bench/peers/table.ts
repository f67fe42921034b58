export const short = (value: number) => Number(value.toPrecision(3))

export function printTable(
  title: string,
  head: readonly string[],
  rows: readonly (string | number)[][],
): void {
  const lines = [head, head.map(() => '---'), ...rows].map(
    (cells) => `| ${cells.map((cell) => (typeof cell === 'number' ? short(cell) : cell)).join(' | ')} |`,
  )
  console.log(`\n${title}\n\n${lines.join('\n')}\n`)
}
