/** Shows a table that the terminal prints too. */
import { Table } from './parts.tsx'

/** On a phone, two cells with this many characters fit side by side. */
const maxCellLength = 20

interface TextTableProps {
  /** The first row has the titles. */
  readonly table: readonly (readonly string[])[]
}

/** On a phone, the first title stays above the rows, and the cells have room for the longest figure or word. */
export function TextTable({ table: [header = [], ...rows] }: TextTableProps) {
  const words = header.slice(1).flatMap((title) => title.split(' '))
  const texts = [...words, ...rows.flatMap((row) => row.slice(1))]
  const longest = texts.reduce((most, { length }) => Math.max(most, length), 0)
  return (
    <div class="text-table" style={{ '--cell': `${Math.min(longest, maxCellLength)}ch` }}>
      <Table<readonly string[]>
        rows={rows}
        keyOf={(row) => rows.indexOf(row)}
        columns={header.map((title, i) => ({
          title: title,
          cell: (row) => (row[i] === '-' ? '–' : row[i] || undefined),
        }))}
      />
    </div>
  )
}
