/** The worker thread of `startLearner`. */
import { workerData } from 'node:worker_threads'
import { type KeptTable, keepTables } from '../../data/kept/kept-tables.ts'
import { createLearner } from '../create/create-learner.ts'
import { type NativeCallState, reportNativeCallsTo } from '../engines/native-calls.ts'
import { serveLearner } from './serve-learner.ts'

export interface LearnerWorkerData {
  readonly learner: Parameters<typeof createLearner>
  readonly nativeCalls: NativeCallState
  /** The tables that the parent thread has parsed. */
  readonly tables: ReadonlyMap<string, KeptTable>
}

const { learner, nativeCalls, tables } = workerData as LearnerWorkerData
reportNativeCallsTo(nativeCalls)
await serveLearner(async () => {
  using _ = keepTables(tables)
  return await createLearner(...learner)
})
