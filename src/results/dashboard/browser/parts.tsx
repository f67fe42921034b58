/** The building blocks that all parts of the page share. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'

interface CardProps {
  readonly title: string
  /** How much of the page's width the card takes on a wide screen. @default the full width */
  readonly width?: 'wide' | 'half' | 'narrow' | undefined
  /** Content that is shown beside the title. */
  readonly aside?: ComponentChildren
  readonly children: ComponentChildren
}

export function Card({ title, width, aside, children }: CardProps) {
  return (
    <section class={width} aria-label={title}>
      <div class="head">
        <h2>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  )
}

interface DisclosureProps {
  readonly title: string
  readonly children: ComponentChildren
}

/** Content that the user can unfold. It is rendered only while it is open, because the page changes every second. */
export function Disclosure({ title, children }: DisclosureProps) {
  const [isOpen, setOpen] = useState(false)
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary class="note">{title}</summary>
      {isOpen && children}
    </details>
  )
}

interface HeaderProps {
  readonly name: string
  readonly summary: string
  /** A label beside the title that shows whether the page is receiving live updates. */
  readonly badge?: ComponentChildren
}

export function Header({ name, summary, badge }: HeaderProps) {
  return (
    <header>
      <h1>
        <span class="muted">medoid /</span> {name}
      </h1>
      {badge}
      <p class="summary" aria-live="polite">
        {summary}
      </p>
    </header>
  )
}

interface KeyFigureProps {
  readonly label: string
  readonly value: string | number
  /** The total that is shown after the value, such as the 28 in "7 of 28". */
  readonly of?: number
  /** How full the progress bar is, from 0 to 1. Without it, no bar is shown. */
  readonly progress?: number
  readonly children?: ComponentChildren
}

export function KeyFigure({ label, value, of, progress, children }: KeyFigureProps) {
  return (
    <div class="figure">
      <span>{label}</span>
      <b>
        {value}
        {of !== undefined && <small> of {of}</small>}
      </b>
      {progress !== undefined && <progress value={progress} aria-label={label} />}
      {children}
    </div>
  )
}

export interface Column<Row> {
  readonly title: string
  /**
   * Returns the content of this column's cell in `row`, or undefined if there is none. A column whose cells are all
   * undefined is left out.
   */
  readonly cell: (row: Row) => ComponentChildren
  /** The column's layout: a `number` column is right-aligned, and a `long` column takes a whole line on a phone. */
  readonly kind?: 'number' | 'long'
}

interface TableProps<Row> {
  readonly rows: readonly Row[]
  readonly keyOf: (row: Row) => string | number
  /** The columns, from left to right. The cells of the first column are the row headers. */
  readonly columns: readonly Column<Row>[]
}

/** Returns the columns that a table of `rows` shows. */
export function usedColumns<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): Column<Row>[] {
  return columns.filter(({ cell }) => rows.some((row) => cell(row) !== undefined))
}

/** A table. On a phone each row becomes a block, in which each cell has its own title. */
export function Table<Row>({ rows, keyOf, columns }: TableProps<Row>) {
  const used = usedColumns(columns, rows)
  const [first, ...others] = used
  return (
    <table>
      <thead>
        <tr>
          {used.map(({ title, kind }) => (
            <th key={title} scope="col" class={kind}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            <th scope="row">{first?.cell(row)}</th>
            {others.map(({ title, kind, cell }) => (
              <td key={title} class={kind} data-title={title}>
                {cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}
