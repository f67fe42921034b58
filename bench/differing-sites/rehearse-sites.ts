/** Rehearses one task with real daemons and the settings of `medoid init --script`, and returns each site's results. */
import { execFile } from 'node:child_process'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { fineTuningRounds } from '../../src/daemon/baseline/fine-tuning.ts'
import { openLoneScript } from '../../src/daemon/baseline/lone-script.ts'
import { personaliseScript } from '../../src/daemon/baseline/personalise-script.ts'
import type { Measured } from '../../src/daemon/baseline/scores.ts'
import type { RehearsalReport } from '../../src/lab/rehearsal/report.ts'
import { swarmOfCase } from '../../src/lab/stress/cases.ts'
import { formatSwarmFile, readSwarmFile } from '../../src/settings/swarm-file/swarm-file.ts'
import { inTemporaryFolder } from '../real-data/run.ts'
import type { ForkServer } from '../robustness/fork-server.ts'

/**
 * `f0` is the default protocol with f = 0, and `fedbn` with the BatchNorm layers in `local`. `local` is LEARN with the
 * first layer there.
 */
export const methods = [
  'fedavg',
  'learn',
  'default',
  'learn-attacked',
  'default-attacked',
  'f0',
  'local',
  'fedbn',
] as const
export type Method = (typeof methods)[number]

export interface Case {
  /** A task of differing_sites.py. With a suffix such as `:residual`, it trains that network of networks.py. */
  readonly task: string
  readonly method: Method
  readonly seed: number
}

/** The scores are test accuracies, or for a regression losses. */
export interface SiteResult {
  readonly global: number
  readonly alone?: number
  /** The personalised model that follows a baseline. */
  readonly own?: number
  /** The personalised model of `--personalise`, and its rounds of fine-tuning. */
  readonly cheap?: number
  readonly cheapRounds?: number
  /** The codes of the site's findings about itself. */
  readonly told: readonly string[]
}

const rounds = 20
const cli = join(import.meta.dirname, '../../dist/cli.js')

export const isRegression = (task: string): boolean => task === 'demand'
const sitesOf = (task: string) => (task === 'hospitals' ? 4 : 5)

function initOptions({ task, method, seed }: Case): string[] {
  const n = sitesOf(task)
  const settings = [`n=${n}`, `f=${method === 'f0' ? 0 : 1}`, `seed=${seed}`, `training.steps=${rounds}`]
  // Without commitments, the attacker sees the honest updates, as one that predicts the batches does.
  if (method === 'default-attacked') settings.push('agreement.commitReveal=false')
  const isLearn = method.startsWith('learn') || method === 'local'
  return [
    '--script',
    ...(isLearn ? [`--learn=${n > 4 ? 'mda' : 'median'}`] : []),
    ...settings.map((one) => `--set=${one}`),
  ]
}

/** Returns the strongest known attack on the method, if it is an attacked one. */
function attackOf({ task, method }: Case): string | undefined {
  if (method === 'learn-attacked') return 'best-response'
  if (method === 'default-attacked') return `${isRegression(task) ? 'ascent' : 'margin'}:claim=huge`
  return undefined
}

/** Returns the results of the honest sites. The last site attacks, and has samples of all the others. */
export function rehearseSites(one: Case, data: string, server: ForkServer): Promise<SiteResult[]> {
  const [task = '', network] = one.task.split(':')
  const attack = attackOf(one)
  const personalises = /^(?:learn|default|fedbn)/.test(one.method)
  const command = server.command('train_differing.py', [
    ...[task, data, ...(network ? [`--network=${network}`] : [])],
    ...(attack ? [`--attacker=${sitesOf(task)}`] : []),
    ...(one.method === 'local' || one.method === 'fedbn' ? [`--${one.method}`] : []),
  ])
  const scoreOf = (score: Measured | null | undefined) =>
    Number(isRegression(task) ? score?.loss : score?.accuracy)

  return inTemporaryFolder(async (cwd) => {
    const medoid = (...words: string[]) => promisify(execFile)(process.execPath, [cli, ...words], { cwd })
    await medoid('init', 'swarm.yaml', ...initOptions(one))
    if (one.method === 'fedavg') await rewriteAsFedAvg(join(cwd, 'swarm.yaml'))
    const { stdout } = await medoid(
      ...[
        'rehearse',
        '--swarm=swarm.yaml',
        `--trainer=${command}`,
        '--no-page',
        '--keep',
        '--report=report.json',
      ],
      ...(attack ? [`--attack=${attack}`] : []),
      ...(personalises ? [] : ['--no-baseline']),
    )
    const kept = /^kept: (.+)$/m.exec(stdout)?.[1]
    if (kept === undefined) throw new Error(`The rehearsal has kept no state directories:\n${stdout}`)
    const { peers }: RehearsalReport = JSON.parse(await readFile(join(cwd, 'report.json'), 'utf8'))

    const results: SiteResult[] = []
    for (const [i, member] of peers.entries()) {
      const { peer, honest, warnings, verdict, attackGradients } = member
      if (!honest && attackGradients?.failed !== 0)
        throw new Error(`The attacker got no gradients:\n${stdout}`)
      if (!honest) continue
      const told = warnings.flatMap(({ about, code }) => (about === peer ? code : []))
      const plain = { global: scoreOf(member), told }
      if (!personalises) {
        results.push(plain)
        continue
      }
      if (!verdict?.own) throw new Error(`Site ${i + 1} has no personalised model:\n${stdout}`)
      const { own, ownModel } = await fineTuneKept(peer, i + 1, kept, command)
      const cheap = { cheap: scoreOf(own), cheapRounds: ownModel.rounds }
      results.push({ ...plain, alone: scoreOf(verdict.alone), own: scoreOf(verdict.own), ...cheap })
    }
    await rm(kept, { recursive: true })
    return results
  })
}

async function rewriteAsFedAvg(file: string): Promise<void> {
  const { settings } = swarmOfCase(await readSwarmFile(file), { method: 'FedAvg', behaviour: 'honest' })
  await writeFile(file, formatSwarmFile(settings))
}

/** Does what `--personalise` does after the run, so that one run serves both forms of the personalised model. */
async function fineTuneKept(peer: string, member: number, kept: string, command: string) {
  const trained = { peer, data: join(kept, `peer-${member}`), dataset: undefined }
  const onWarning = ({ message }: Error) => console.error(message)
  const options = { command, timeoutMs: undefined, identity: { member, name: `member ${member}` }, onWarning }
  const lone = await openLoneScript(trained, options, new AbortController().signal)
  return personaliseScript(lone, { rounds: fineTuningRounds(rounds) })
}
