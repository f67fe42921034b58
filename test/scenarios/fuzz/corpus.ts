/** The kept inputs of the fuzz targets: `corpus/NAME.txt` has one input on each line, in base64. */
import { readdirSync, readFileSync } from 'node:fs'

/** The names of the files in `targets/`. Each exports a `Target` as `fuzz`. */
export const targetNames = readdirSync(new URL('targets', import.meta.url)).map((file) =>
  file.replace(/\.ts$/, ''),
)

export const corpusFile = (name: string) => new URL(`../../fixtures/fuzz-corpus/${name}.txt`, import.meta.url)

export function readCorpus(name: string): Buffer[] {
  const lines = readFileSync(corpusFile(name), 'utf8').split('\n')
  return lines.filter((line) => /^[^#]/.test(line)).map((line) => Buffer.from(line, 'base64'))
}
