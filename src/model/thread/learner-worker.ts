/** The worker thread of `startLearner`. */
import { workerData } from 'node:worker_threads'
import { createLearner } from '../create/create-learner.ts'
import { serveLearner } from './serve-learner.ts'

await serveLearner(() => createLearner(...(workerData as Parameters<typeof createLearner>)))
