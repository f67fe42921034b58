/** The probes, and the file of each release that holds what they saw there. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { Document, isMap, parse, visit } from 'yaml'
import { folderOf } from '../releases.ts'
import type { Facts } from './facts.ts'
import { defenceProbes } from './probes/defences.ts'
import { libraryProbes } from './probes/libraries.ts'
import { lineProbes } from './probes/lines.ts'
import { modelProbes } from './probes/models.ts'
import { researchProbes } from './probes/research.ts'
import { scriptProbes } from './probes/scripts.ts'
import { studyProbes } from './probes/studies.ts'
import { offers, type Probe, Site } from './site.ts'

const probes = Object.entries({
  ...libraryProbes,
  ...scriptProbes,
  ...modelProbes,
  ...researchProbes,
  ...studyProbes,
  ...lineProbes,
  ...defenceProbes,
})

/** Returns the probes that the release can run. With words, only those whose name contains one. */
export const probesOf = (release: string, words: readonly string[] = []): [string, Probe][] =>
  probes
    .filter(([name]) => words.length === 0 || words.some((word) => name.includes(word)))
    .filter(([, { needs }]) => needs === undefined || offers(release, needs))

const pathOf = (release: string) => folderOf(release, 'stored/behaviour.yaml')

export const readRecording = (release: string): Record<string, Facts> =>
  existsSync(pathOf(release)) ? parse(readFileSync(pathOf(release), 'utf8')) : {}

export function writeRecording(release: string, recording: Record<string, Facts>): void {
  const ordered = Object.fromEntries(probes.map(([name]) => [name, recording[name]]))
  const document = new Document(ordered, { aliasDuplicateObjects: false })
  document.commentBefore = ` Recorded from the build of ${release} by scripts/releases/add.ts. Do not edit.`
  visit(document, {
    Collection(_, node, ancestors) {
      node.flow = !isMap(node) || (ancestors.length > 3 && !node.items.some(({ value }) => isMap(value)))
    },
  })
  writeFileSync(pathOf(release), document.toString({ lineWidth: 0 }))
}

/** Runs the probes on the release's own build. Those that `words` leave out keep their recordings. */
export async function recordBehaviour(
  release: string,
  clone: string,
  words: readonly string[],
): Promise<void> {
  for (const [name, probe] of probesOf(release, words)) {
    const facts = await Site.observe(probe, { clone, release, isRecording: true })
    writeRecording(release, { ...readRecording(release), [name]: facts })
    console.log(`recorded ${name}`)
  }
}
