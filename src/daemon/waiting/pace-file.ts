/** Stores the pace of the rounds. After a power cut of all, no member would otherwise know how long to wait for the last. */
import * as z from 'zod'
import type { KnownPace } from '../../messaging/waiting/interfaces.ts'
import { jsonFile } from '../state/stored-file.ts'

const ms = z.number().min(0)
const storedSchema = z.object({ run: z.string(), roundMs: ms, trainingMs: ms, members: z.array(z.string()) })

export interface PaceFile {
  /** What an earlier process has stored. */
  readonly earlier: KnownPace | undefined
  /** Writes in the background, and only if the pace has changed by a second. */
  readonly keep: (pace: KnownPace) => void
  readonly settle: () => Promise<void>
}

export async function openPaceFile(data: string, run: string): Promise<PaceFile> {
  const file = jsonFile(data, 'medoid-pace.json', storedSchema)
  const stored = await file.read()
  const rounded = (ms: number) => 1000 * Math.round(ms / 1000)
  let written: string | undefined
  let writing = Promise.resolve()
  return {
    earlier: stored?.run === run ? stored : undefined,
    keep({ roundMs, trainingMs, members }) {
      const pace = { run, roundMs: rounded(roundMs), trainingMs: rounded(trainingMs), members: [...members] }
      if (pace.roundMs + pace.trainingMs === 0 || JSON.stringify(pace) === written) return
      written = JSON.stringify(pace)
      // The writes of the round report a full disk.
      writing = file.write(pace).catch(() => {})
    },
    settle: () => writing,
  }
}
