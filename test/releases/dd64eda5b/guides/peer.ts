// peer.ts
import { runDaemon } from 'medoid'

const { evaluation, modelPath } = await runDaemon({
  data: '.medoid/embedded',
  origin: { kind: 'join', address: process.argv[2] ?? '' },
  listen: ['/ip4/127.0.0.1/tcp/0'],
  onEvaluation: ({ step, accuracy }) => console.log(`round ${step}: ${accuracy}`),
})
console.log(`Accuracy ${evaluation?.accuracy}. The model is in ${modelPath}`)
