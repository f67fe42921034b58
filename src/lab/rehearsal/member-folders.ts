/** The copies of the project in which the scripts of a rehearsal work. */
import { realPlaceOf } from '../../daemon/project/paths.ts'
import { openScriptFolders, openSnapshot } from '../../daemon/project/script-folders.ts'
import type { CopySource } from '../../daemon/project/snapshot.ts'
import type { RehearsalMember } from './members.ts'

export interface MemberFolders extends AsyncDisposable {
  readonly folderOf: (member: RehearsalMember) => string
  /** Returns the command that starts the member's script in its folder. */
  readonly commandOf: (member: RehearsalMember) => string
}

/** The project as it was at the start of a rehearsal. */
export interface RehearsedProject extends AsyncDisposable {
  readonly snapshot: CopySource
  readonly command: string
  /** Gives each of the members a new copy. @throws COMMAND_NOT_WRITTEN */
  copyFor(members: readonly RehearsalMember[]): Promise<MemberFolders>
}

export interface ProjectOptions {
  readonly command: string
  readonly memberCount: number
  /** Also that of a site which a stress test leaves out. */
  readonly datasets: readonly string[]
  /** The files and folders to which medoid itself writes. */
  readonly own: readonly string[]
  readonly print: (line: string) => void
  readonly signal: AbortSignal
}

/** The disposal names the user's files that have changed despite the copies. @throws COMMAND_NOT_WRITTEN */
export async function openRehearsedProject({
  own,
  memberCount,
  ...given
}: ProjectOptions): Promise<RehearsedProject> {
  const { command, print } = given
  const ownPaths = own.map(realPlaceOf)
  const options = { ...given, dataOption: '--dataset', isOwn: (path: string) => ownPaths.includes(path) }
  // A member's baseline gets a new copy, which lacks the checkpoints of the swarm's run.
  const copies = { copies: 2 * memberCount, copiesAtOnce: memberCount }
  const snapshot = await openSnapshot('.', { ...options, ...copies, commands: [command] })

  return {
    snapshot: snapshot.source,
    command,
    async copyFor(members) {
      const numbers = members.map(({ number }) => number)
      const folders = await openScriptFolders('.', {
        ...options,
        members: numbers,
        snapshot: snapshot.source,
      })
      return {
        ...folders,
        folderOf: ({ number }) => folders.folderOf(number),
        commandOf: ({ number }) => folders.commandOf(number, command),
      }
    },
    async [Symbol.asyncDispose]() {
      await using _snapshot = snapshot
      for (const warning of await snapshot.checkOriginals()) print(`warning: ${warning}`)
    },
  }
}
