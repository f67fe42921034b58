/** Shows a figure of the export. It is drawn anew for a narrow screen, so that its text keeps its size. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'

export const dataUrl = (type: string, text: string): string =>
  `data:${type};charset=utf-8,${encodeURIComponent(text)}`

/** A narrower figure has no room for its labels, so it is scaled down instead. */
const minWidth = 320

interface FigureProps {
  /** The name of the saved file, without its ending. */
  readonly name: string
  readonly title: string
  /** Returns the SVG. Without a width, it must return that of the export. */
  readonly draw: (width?: number) => string
}

export function Figure({ name, title, draw }: FigureProps) {
  const link = useRef<HTMLAnchorElement>(null)
  const [width, setWidth] = useState<number>()
  useLayoutEffect(() => {
    const element = link.current
    if (element === null) return
    const measure = () => setWidth(Math.max(minWidth, element.clientWidth))
    measure()
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  return (
    <a
      ref={link}
      class="drawing"
      href={dataUrl('image/svg+xml', draw())}
      download={`${name}.svg`}
      title="Save as SVG"
    >
      <img src={dataUrl('image/svg+xml', draw(width))} alt={title} />
    </a>
  )
}
