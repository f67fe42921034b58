/** The process in which `runTrials` measures engines. */
import { requireCudnn } from './cuda.ts'
import { openEngine } from './open-engine.ts'
import { serveTrials } from './trial.ts'

serveTrials(async (name) => {
  if (name !== 'cuda') return openEngine(name)
  await requireCudnn(await openEngine(name))
  return openEngine(name, 1, { logsPlacement: true })
})
