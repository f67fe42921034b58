/** The benchmark's tasks, and further ones in which honest updates differ greatly in their norms. */
import { ScriptTask } from '../script-task.ts'
import type { Task } from '../task.ts'
import { tasks } from '../tasks.ts'

const unequal = (n: number, f: number) =>
  new ScriptTask({ module: 'unequal', folder: 'letters', n, f, rounds: 30 })

export const namingTasks: Readonly<Record<string, Task>> = {
  ...tasks,
  'unequal-4': unequal(4, 1),
  'unequal-7': unequal(7, 2),
}
