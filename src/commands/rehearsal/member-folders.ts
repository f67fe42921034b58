/** The folders in which the scripts of a rehearsal work. */
import { statsOf } from '../../project/find-changes.ts'
import { realPlaceOf } from '../../project/paths.ts'
import type { Workdir } from '../../settings/workdir.ts'
import { modelPath } from '../../state/state-directory.ts'
import { openScriptFolders, rehearsalWords } from '../shared/script-folders.ts'
import type { RehearsalMember } from './members.ts'

export interface MemberFolders extends AsyncDisposable {
  /** Returns the command that starts the member's script in its folder. */
  readonly commandOf: (member: RehearsalMember) => string
  /** Names the files that members had in common during their training. */
  warnOfCommonFiles(): Promise<void>
}

export interface MemberFolderOptions {
  readonly command: string
  readonly workdir: Workdir
  /** Also that of a site which a stress test leaves out. */
  readonly datasets: readonly string[]
  /** The files and folders to which medoid itself writes. */
  readonly own: readonly string[]
  readonly print: (line: string) => void
  readonly signal: AbortSignal
}

/** The disposal names the user's files that have changed despite the copies. @throws COMMAND_NOT_WRITTEN */
export async function openMemberFolders(
  members: readonly RehearsalMember[],
  { own, ...options }: MemberFolderOptions,
): Promise<MemberFolders> {
  const { command, workdir, print } = options
  const ownPaths = own.map(realPlaceOf)
  const isOwn = (path: string) => ownPaths.includes(path)
  const folders = await openScriptFolders('.', { ...options, members, isOwn, words: rehearsalWords })
  const warn = (warnings: readonly string[]) => {
    for (const warning of warnings) print(`warning: ${warning}`)
  }

  return {
    commandOf: ({ number }) => (workdir === 'original' ? command : folders.commandOf(number, command)),
    async warnOfCommonFiles() {
      // A daemon saves the final model before its script leaves the loop.
      const savedAt = members.flatMap(({ data }) => statsOf(modelPath(data))?.mtimeMs ?? [])
      warn(await folders.checkCommonFiles(Math.min(...savedAt)))
    },
    async [Symbol.asyncDispose]() {
      await using _folders = folders
      warn(await folders.checkOriginals())
    },
  }
}
