/** The table of docs/guides/large-models.md. `scripts/settings.ts` writes it. */

import { predictCost } from '../src/daemon/cost/predict-cost.ts'
import { newSwarm } from '../src/settings/init/new-swarm.ts'
import { formatBytes } from '../src/util/format.ts'

const examples = [
  { millions: 10, members: 4 },
  { millions: 10, members: 8 },
  { millions: 60, members: 4 },
  { millions: 170, members: 8 },
  { millions: 170, members: 16 },
]

export const costHead = [
  'parameters',
  'members',
  'memory',
  'disk',
  'disk under attack',
  'memory, `--no-stream`',
  'disk, `--no-stream`',
  'sent in a round',
  'download of a restart',
]

export function costRows(): string[][] {
  return examples.map(({ millions, members }) => {
    const swarm = newSwarm([
      `n=${members}`,
      `model=${millions * 1e6}`,
      'agreement.protocol=local-steps:local=1',
    ])
    const { memory, disk, traffic } = predictCost(swarm, { stream: true })
    const unstreamed = predictCost(swarm, { stream: false })
    const sizes = [
      memory.peak,
      disk.peak,
      disk.underAttack,
      unstreamed.memory.peak,
      unstreamed.disk.peak,
      traffic.round,
      traffic.comeback ?? 0,
    ]
    return [`${millions} million`, `${members}`, ...sizes.map(formatBytes)]
  })
}
