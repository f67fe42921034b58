/** Stores how long a member has waited for absent members, and whom it has missed since. So a restart repeats no wait. */
import * as z from 'zod'
import { runAttendanceSchema } from '../../results/record/attendance.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { jsonFile } from '../state/stored-file.ts'

const storedSchema = z.object({
  run: z.string(),
  waitedMs: z.number().min(0),
  /** Present once this member has started. */
  observed: runAttendanceSchema.optional(),
})
type StoredAttendance = Omit<z.infer<typeof storedSchema>, 'run'>

export interface AttendanceFile {
  readonly current: Readonly<StoredAttendance>
  /** Changes `current` at once. Never rejects, because a full disk must not cost the run. */
  update(change: Partial<StoredAttendance>): Promise<void>
}

/** A file that is missing, damaged or of another run counts as empty. */
export async function openAttendanceFile(data: string, run: string, log: Log): Promise<AttendanceFile> {
  const file = jsonFile(data, 'medoid-attendance.json', storedSchema)
  const stored = await file.read()
  const current = stored?.run === run ? stored : { run, waitedMs: 0 }
  let hasWarned = false
  return {
    current,
    update: (change) =>
      file.write(Object.assign(current, change)).catch((error) => {
        if (!hasWarned) log.warn('the list of absent members could not be saved', { reason: reasonOf(error) })
        hasWarned = true
      }),
  }
}
