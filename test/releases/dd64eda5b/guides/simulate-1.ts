import { simulateSwarm } from 'medoid/lab'

const { arms, notes } = await simulateSwarm('swarm.yaml', { trainer: 'node train.ts', attack: ['none', 'alie'] })
console.log(arms.map(({ accuracy, worstSite }) => [accuracy?.mean, worstSite?.accuracy]), notes)
