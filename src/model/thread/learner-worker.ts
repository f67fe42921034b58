/** The worker thread of `startLearner`. */
import { workerData } from 'node:worker_threads'
import { createLearner } from '../create/create-learner.ts'
import { type NativeCallState, reportNativeCallsTo } from '../engines/native-calls.ts'
import { serveLearner } from './serve-learner.ts'

export interface LearnerWorkerData {
  readonly learner: Parameters<typeof createLearner>
  readonly nativeCalls: NativeCallState
}

const { learner, nativeCalls } = workerData as LearnerWorkerData
reportNativeCallsTo(nativeCalls)
await serveLearner(() => createLearner(...learner))
