/** The lists of FILES.md. */
import { sep } from 'node:path'
import { type StateFile, stateFiles } from '../../src/daemon/state/state-files.ts'
import { runPaths, studyPaths } from '../../src/study/study-directory.ts'
import { fromReference, memberComments, withPageLinks } from './doc-comments.ts'
import { code, definitions } from './table.ts'

/** Users never handle these files, and need only know that their names are reserved. */
const bookkeeping: readonly string[] = [
  'format.json',
  'medoid-local-from.json',
  'medoid-local-stale',
  'medoid-source.json',
  'medoid-past-runs.json',
  'medoid-statistics.json.*.sent',
  'medoid-statistics-tensors.json',
  'medoid-first-statistics.json',
  'journal.json',
  'floor.json',
  'member-ips.json',
  'medoid-round-*.bin',
  'medoid-round-positions.safetensors',
  'medoid-round-local.safetensors',
  'medoid-round-rule.safetensors',
  'changes.json',
  'names.json',
  'patience.json',
  'medoid-attendance.json',
  'medoid-pace.json',
  'findings.json',
  'medoid-findings.json',
  'end.json',
  'addresses.json',
  'medoid-addresses.json',
  'privacy.ledger.lock',
  'medoid-withheld-*',
  'isolated-records',
  'first-model.bin',
  'medoid-first-model.bin',
  'trial-model.onnx',
  'medoid-schedules.json',
  'flower-partition',
  'medoid-*.crc32',
  'script-left',
  'medoid-started.json',
  'medoid-provisional.json',
  'medoid-samples.json',
  'data-facts.json.*.sent',
  'lock',
  'control.sock',
  '*.tmp',
  '.replaced-*',
  '.unfinished-*',
] satisfies (keyof typeof stateFiles)[]

export function stateFileList(): string {
  const files = Object.entries<StateFile>(stateFiles).filter(([name]) => !bookkeeping.includes(name))
  const described = definitions(files.map(([name, { about }]) => [code(name), withPageLinks(about)]))

  const source = fromReference('src/daemon/state/state-files.ts')
  return `${described}\n\nThese files are [medoid's own bookkeeping](${source}): ${bookkeeping.map(code).join(', ')}.`
}

/** Users never handle these files of a study. */
const studyBookkeeping = [
  'site.json',
  'status.json',
  'open-votes.json',
  'vote.json',
  'queue.paused',
  'study.lock',
  'queue.lock',
  'runs/007/cancel',
]

export function studyFileList(): string {
  const paths: Record<string, Readonly<Record<string, string>>> = {
    studyPaths: studyPaths('.'),
    runPaths: runPaths('.', 7),
  }
  const files = Object.entries(paths).flatMap(([owner, pathByName]) =>
    memberComments('src/study/study-directory.ts', owner).map(({ name, summary }) => ({
      path: `${pathByName[name]}`.replaceAll(sep, '/'),
      summary,
    })),
  )
  const described = files.filter(({ path }) => !studyBookkeeping.includes(path))
  const list = definitions(described.map(({ path, summary }) => [code(path), summary]))
  return `${list}\n\nThese files are bookkeeping: ${studyBookkeeping.map(code).join(', ')}.`
}
