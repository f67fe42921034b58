import type { StudyPoll } from '../../../src/study/messages.ts'
import { maxFilePieceBytes } from '../../../src/study/missed/transfer-messages.ts'

/** The poll of a site that has nothing to tell. @param study the study's id */
export const idlePoll = (study: string): StudyPoll => ({
  study,
  reports: [],
  lost: [],
  votes: { changes: 0, seen: study },
  transfer: { pieceBytes: maxFilePieceBytes, isPublishing: false },
})
