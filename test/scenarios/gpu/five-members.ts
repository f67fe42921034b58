/** Five daemons join by multiaddr and train. One attacks, and one is killed and restarted. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { decodeSafetensors } from '../../../src/model/files/safetensors.ts'
import type { DaemonReport } from '../../../src/results/status/status.ts'
import { builtCli, killAll, Medoid, onLoopback } from '../../harness/medoid-process.ts'

const members = 5
const [restarted, attacker] = [2, 4]

export interface SwarmPlan {
  readonly folder: string
  readonly env: NodeJS.ProcessEnv
  /** Options of `medoid init`. */
  readonly init: readonly string[]
  /** Options of `medoid up`, for the member with this state directory. */
  readonly up: (data: string) => readonly string[]
  readonly signal: AbortSignal
}

/** Returns the reports of the honest members, which have all finished with one model. Each log stays in the folder. */
export async function trainFiveMembers(plan: SwarmPlan): Promise<DaemonReport[]> {
  const { folder, env, signal } = plan
  const started: Medoid[] = []
  const medoid = (...args: readonly string[]) => {
    signal.throwIfAborted()
    const process = new Medoid(args, { cli: builtCli, cwd: folder, env })
    started.push(process)
    return process
  }
  const up = (member: number, origin: readonly string[]) =>
    medoid(
      ...['up', ...origin, ...onLoopback, '--no-page', '--no-baseline', '--no-own'],
      ...['--data', dataOf(member), '--report', `${dataOf(member)}.json`, ...plan.up(dataOf(member))],
      ...(member === attacker ? ['--attack', 'sign-flip:scale=10'] : []),
    )
  signal.addEventListener('abort', () => killAll(started))
  try {
    await medoid('init', 'swarm.yaml', '--data', dataOf(0), '--set', `n=${members}`, ...plan.init).succeeds()
    const founder = up(0, ['--swarm', 'swarm.yaml'])
    const invitation = await founder.invitation()
    const daemons = [founder, ...Array.from({ length: members - 1 }, (_, i) => up(i + 1, invitation))]
    const killAndRestart = async (daemon: Medoid) => {
      await daemon.says(/model written/)
      await killAll([daemon])
      assert.equal(await daemon.ended(), null, 'the member had finished before it was killed')
      await up(restarted, invitation).succeeds()
    }
    await Promise.all(daemons.map((one, i) => (i === restarted ? killAndRestart(one) : one.succeeds())))
  } finally {
    await killAll(started)
    for (const [i, { args, errors }] of started.entries())
      await writeFile(join(folder, `${i}.log`), `medoid ${args.join(' ')}\n${errors}`)
  }
  return readHonestReports(folder)
}

const dataOf = (member: number) => `member-${member + 1}`

async function readHonestReports(folder: string): Promise<DaemonReport[]> {
  const reports: DaemonReport[] = []
  const models = new Set<string>()
  for (let member = 0; member < members; member++) {
    if (member === attacker) continue
    const data = join(folder, dataOf(member))
    reports.push(JSON.parse(await readFile(`${data}.json`, 'utf8')))
    const { tensors } = await readFile(join(data, 'model.safetensors')).then(decodeSafetensors)
    models.add(tensors.reduce((hash, { values }) => hash.update(values), createHash('sha256')).digest('hex'))
  }
  assert.equal(models.size, 1, 'the honest members have ended with different models')
  const honest = new Set(reports.map(({ peer }) => peer))
  const accusations = reports.flatMap(({ faults }) => faults.filter(({ peer }) => honest.has(peer)))
  assert.deepEqual(accusations, [], 'an honest member was accused')
  return reports
}
