/**
 * Confirms the task `satellite` of robustness.ts with seven real daemons, a PyTorch script and the settings of
 * `medoid init --script`. Three honest daemons are killed after round 8, and started again.
 * Needs a build, and the variable PYTHON.
 *
 *     npx node bench/robustness/daemons.ts DATA [--seeds 11,12,13] [--attack ATTACK]... [--set SETTING=VALUE]...
 *
 * The last two sites attack. Unlike simulated attackers, they have only their own samples. The exit code is 1 if the
 * honest members end with different models.
 */
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { keyPath } from '../../src/daemon/state/key-place.ts'
import { makeStateDirectory } from '../../src/daemon/state/state-directory.ts'
import { readOrCreateIdentity } from '../../src/peer/identity.ts'
import { setFlags } from '../../test/harness/medoid-process.ts'
import { RestartableSwarm } from '../../test/harness/restartable-swarm.ts'
import { describeSeeds, inTemporaryFolder } from '../real-data/run.ts'
import { python, scriptPath } from './python.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    attack: { type: 'string', multiple: true, default: ['none', 'margin:claim=huge'] },
    set: { type: 'string', multiple: true, default: [] },
  },
  allowPositionals: true,
})
const [data] = positionals
if (data === undefined) throw new Error('Name the folder that has a folder for each data set.')

const [n, f, rounds] = [7, 2, 20]
const honest = n - f
/** More than f, so that the others pause. They would otherwise finish before PyTorch has started again. */
const killed = [1, 2, 3]
const cli = join(import.meta.dirname, '../../bin/medoid.js')
const script = `"${python}" -B "${scriptPath('train.py')}" satellite --sites ${n}`
const up = ['--threads', '1', '--dataset', resolve(data, 'satellite')]

async function peerOf(directory: string): Promise<string> {
  await makeStateDirectory(directory)
  return (await readOrCreateIdentity(keyPath(directory))).peer
}

/** Returns the accuracy of the honest members. */
function train(seed: number, attack: string): Promise<number> {
  return inTemporaryFolder(async (directory) => {
    const attackers: string[] = []
    const upOf = (member: number) => {
      const trainer = `MEDOID_MEMBER=${member + 1} ${script}`
      const isAttacker = member >= honest && attack !== 'none'
      const colluders = attackers.filter((_, i) => honest + i !== member).join()
      return ['--trainer', trainer, ...(isAttacker ? ['--attack', attack, '--colluders', colluders] : [])]
    }
    const settings = [
      `f=${f}`,
      `seed=${seed}`,
      `training.steps=${rounds}`,
      'evaluation.everySteps=0',
      ...values.set,
    ]
    const init = ['--script', ...setFlags(settings)]
    await using swarm = new RestartableSwarm({ directory, cli, n, init, up, upOf })
    for (const member of swarm.members.slice(honest)) attackers.push(await peerOf(swarm.dataOf(member)))
    await swarm.found()
    await swarm.untilAllTrain(8)
    await swarm.stop(killed, 'SIGKILL')
    swarm.restart(killed)
    const reports = (await swarm.finish()).slice(0, honest)
    const accuracies = new Set(reports.map(({ evaluation }) => evaluation?.accuracy ?? Number.NaN))
    const lacking = swarm.log.filter(
      ({ member, msg, missing }) => member === 0 && msg === 'step complete' && missing,
    )
    console.log(
      `${attack}, seed ${seed}: ${[...accuracies].join(', ')}; ${lacking.length} rounds lacked a member`,
    )
    if (new Set(reports.map(({ record }) => record?.digest)).size > 1) process.exitCode = 1
    return Math.min(...accuracies)
  })
}

for (const attack of values.attack) {
  const accuracies: number[] = []
  for (const seed of values.seeds.split(',').map(Number)) accuracies.push(await train(seed, attack))
  console.log(`${attack}: ${describeSeeds(accuracies)}`)
}
