/** The lists of FILES.md. */
import { sep } from 'node:path'
import { type StateFile, stateFiles } from '../../src/state/state-files.ts'
import { runPaths, studyPaths } from '../../src/study/study-directory.ts'
import { memberComments, withPageLinks } from './doc-comments.ts'
import { code, definitions } from './table.ts'

export function stateFileList(): string {
  const files = Object.entries<StateFile>(stateFiles)
  return definitions(files.map(([name, { about }]) => [code(name), withPageLinks(about)]))
}

export function studyFileList(): string {
  const paths: Record<string, Readonly<Record<string, string>>> = {
    studyPaths: studyPaths('.'),
    runPaths: runPaths('.', 7),
  }
  return definitions(
    Object.entries(paths).flatMap(([owner, pathByName]) =>
      memberComments('src/study/study-directory.ts', owner).map(
        ({ name, summary }) => [code(`${pathByName[name]}`.replaceAll(sep, '/')), summary] as const,
      ),
    ),
  )
}
