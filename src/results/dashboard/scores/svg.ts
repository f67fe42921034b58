/** What the figures share. They need no library, so the dashboard shows the same figure as the files. */
import { printableName } from '../../../util/coded-error.ts'

/** Okabe and Ito's colours. */
export const colours = [
  '#0072b2',
  '#d55e00',
  '#009e73',
  '#cc79a7',
  '#e69f00',
  '#56b4e9',
  '#000000',
  '#8a8f98',
] as const

export const lineHeight = 18

export function escaped(text: string): string {
  return printableName(text, text.length).replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)
}

export function wrapped(text: string, lineLength: number): string[] {
  const lines = text.match(new RegExp(`\\S.{0,${lineLength - 1}}(?=\\s|$)|\\S{${lineLength}}`, 'gu'))
  return lines ?? []
}

export function svgDocument(
  title: string,
  width: number,
  height: number,
  elements: readonly string[],
): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="Helvetica, Arial, sans-serif" font-size="12">`,
    `<title>${escaped(title)}</title>`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    ...elements,
    '</svg>\n',
  ].join('\n')
}
