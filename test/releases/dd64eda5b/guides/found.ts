// found.ts
import { readSwarmFile, runDaemon } from 'medoid'

await runDaemon({
  data: '.medoid/founder',
  origin: { kind: 'found', swarm: await readSwarmFile('swarm.yaml') },
  listen: ['/ip4/127.0.0.1/tcp/0'],
  onRunning: (status) => console.log(status().addresses[0]),
})
