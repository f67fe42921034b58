/**
 * Trains the task `letters-71` of bench/robustness with 71 real daemons and the settings of `medoid init --script`. Three
 * members are reachable, and all others only dial out. Five start only after a quarter of the rounds, and five attack.
 * The founder, which is one of the three relays, is killed halfway.
 *
 *     npx node bench/scale/consortium.ts DATA [--n 71] [--seed 11] [--attack ATTACK]... [--set SETTING=VALUE]... [--keep DIR]
 *
 * Needs a build, about 15 GB of memory, and NumPy in the interpreter that PYTHON names. The exit code is 1 unless every
 * honest member is within 0.02 of FedAvg among the honest sites, and the record verifies.
 */

import { mkdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { rosterIn } from '../../test/harness/recorded-roster.ts'
import { inTemporaryFolder } from '../real-data/run.ts'
import { PythonSites } from '../robustness/python-sites.ts'
import { ConsortiumSwarm } from './consortium-swarm.ts'

const { values, positionals } = parseArgs({
  options: {
    n: { type: 'string', default: '71' },
    seed: { type: 'string', default: '11' },
    rounds: { type: 'string', default: '20' },
    attack: {
      type: 'string',
      multiple: true,
      default: ['reverse:claim=huge', 'reverse:scale=1,claim=huge', 'alie:claim=huge', 'ipm', 'drift'],
    },
    set: { type: 'string', multiple: true, default: [] },
    keep: { type: 'string' },
  },
  allowPositionals: true,
})
const [data] = positionals
if (data === undefined) throw new Error('Name the folder that has a folder for each data set.')

const [n, seed, rounds] = [Number(values.n), Number(values.seed), Number(values.rounds)]
const folder = resolve(data, 'letters')
const reachable = 3
const honest = n - values.attack.length
const tolerance = 0.02
const started = performance.now()

function say(text: string): void {
  console.log(`${((performance.now() - started) / 1000).toFixed(0).padStart(5)} s  ${text}`)
}

/** Returns the accuracy of FedAvg among the honest sites, which are all there in every round. */
async function fedAvg(): Promise<number> {
  const python = new PythonSites('consortium', folder)
  const first = await python.call<{ sizes: number[] }>({
    call: 'start',
    seed,
    sites: n,
    honest,
    pooled: false,
  })
  const sizes = first.fields.sizes.slice(0, honest)
  const total = sizes.reduce((sum, size) => sum + size)
  let model = first.vector
  for (let round = 0; round < rounds; round++) {
    let mean = new Float32Array(model.length)
    for (const [site, size] of sizes.entries()) {
      const { vector } = await python.call({ call: 'train', site }, model)
      mean = mean.map((value, k) => value + (size / total) * (vector[k] as number))
    }
    model = mean
  }
  const { fields } = await python.call<{ score: number }>({ call: 'score' }, model)
  await python.close()
  return fields.score
}

function trainerOf(member: number): string {
  const script = join(import.meta.dirname, '../robustness/scripts/consortium_member.py')
  const words = [process.env.PYTHON ?? 'python3', '-B', script, folder, seed, n, member]
  return words.map((word) => `"${word}"`).join(' ')
}

/** Leads the swarm through its rounds. As many members are absent at first as attack. */
async function disturb(swarm: ConsortiumSwarm): Promise<void> {
  const others = Array.from({ length: n - 1 }, (_, i) => i + 1)
  const absent = others.splice(reachable - 1, values.attack.length)
  await swarm.join(others)
  say(`${others.length + 1} members are started`)
  for (let round = 1; round < rounds; round++) {
    await swarm.untilRound(round)
    say(`round ${round}`)
    if (round === Math.ceil(rounds / 4)) {
      await swarm.join(absent)
      say(`the ${absent.length} absent members are started`)
    }
    if (round === Math.ceil(rounds / 2)) {
      await swarm.kill(0)
      say('the founder is killed')
    }
  }
}

async function measure(directory: string): Promise<boolean> {
  const set = [`training.steps=${rounds}`, ...values.set]
  await using swarm = new ConsortiumSwarm({ directory, n, reachable, attacks: values.attack, set, trainerOf })
  console.log(await swarm.found())
  await disturb(swarm)
  const reports = await swarm.finish()
  say(`${reports.length} honest members have finished`)

  const accuracies = reports.map(({ evaluation }) => evaluation?.accuracy ?? 0)
  const [worst, best, baseline] = [Math.min(...accuracies), Math.max(...accuracies), await fedAvg()]
  const models = new Set(reports.map(({ record }) => record?.digest)).size
  const mostMissed = [...swarm.missed].sort(([a], [b]) => a - b).map(([, counts]) => Math.max(...counts))
  console.log(
    `accuracy    ${worst.toFixed(4)} to ${best.toFixed(4)}; FedAvg among the honest ${baseline.toFixed(4)}`,
  )
  console.log(`models      ${models} different`)
  console.log(`missed      the most updates that a member lacked, by round: ${mostMissed.join(' ')}`)
  console.log(`log codes   ${[...swarm.codes].map(([code, count]) => `${code} ${count}`).join(', ')}`)
  const files = ['record.json', 'model.safetensors'].map((name) => join(swarm.dataOf(honest - 1), name))
  const verify = swarm.run(['verify', ...files, '--roster', rosterIn(`${files[0]}`)])
  const exitCode = await verify.ended()
  console.log(`\n${verify.output}${verify.errors}\nmedoid verify exits with ${exitCode}`)
  return worst >= baseline - tolerance && exitCode === 0
}

if (values.keep !== undefined) await mkdir(values.keep)
const isMet = await (values.keep === undefined ? inTemporaryFolder(measure) : measure(resolve(values.keep)))
process.exitCode = isMet ? 0 : 1
