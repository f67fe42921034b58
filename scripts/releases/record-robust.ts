/** Lets a release write the stopped runs of test/releases/robust-runs.ts. */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Medoid, setFlags } from '../../test/harness/medoid-process.ts'
import { halvingTrainer, recordedIn } from '../../test/releases/releases.ts'
import {
  hasScript,
  ledgersOf,
  type RobustRun,
  robustMembers,
  robustRuns,
  roundsOf,
  startMember,
} from '../../test/releases/robust-runs.ts'
import { facts, tableSettings, tableText } from './record-state.ts'
import { recordingEnvironment, storeRecording } from './store-recording.ts'

const cwd = recordedIn

/** The last member's script hangs in this round, so that the others have saved their messages when all stop. */
const stoppedRound = 5

/** Shorter rounds are not saved. */
const savedRoundMs = 600

const tableFlags = setFlags([...tableSettings, 'data.group=patient', 'model=table:hidden=8'])

const initFlags: Readonly<Record<Exclude<RobustRun, 'handwritten'>, readonly string[]>> = {
  'local-steps': tableFlags,
  learn: ['--learn', 'median', ...tableFlags],
  private: ['--private', '--records', '300', '--facts', 'facts.yaml'],
  script: ['--script'],
}

const handwritten = `n: 4
f: 1
training: { steps: ${roundsOf('handwritten')}, momentum: 0 }
agreement: { protocol: local-steps }
synchrony: { late: 0, deadlineMs: 60000 }
saveEverySteps: 2
`

async function writeSwarmFile(cli: string, run: RobustRun): Promise<string> {
  const file = join(run, 'swarm.yaml')
  mkdirSync(join(cwd, run))
  if (run === 'handwritten') writeFileSync(join(cwd, file), handwritten)
  else {
    const settings = setFlags(['n=4', 'f=1', `training.steps=${roundsOf(run)}`, 'saveEverySteps=2'])
    const words = ['init', file, '--data', join(run, robustMembers[0]), ...initFlags[run], ...settings]
    const env = recordingEnvironment(ledgersOf(cwd, run, robustMembers[0]))
    await new Medoid(words, { cli, cwd, env }).succeeds()
  }
  return file
}

function hasSavedMessages(run: RobustRun, member: string): boolean {
  const path = join(cwd, run, member, 'medoid-round.json')
  if (!existsSync(path)) return false
  const { messages }: { messages: { tag: { step: number } }[] } = JSON.parse(readFileSync(path, 'utf8'))
  return messages.some(({ tag }) => tag.step === stoppedRound)
}

function mayStop(run: RobustRun): boolean {
  return hasScript(run)
    ? robustMembers.slice(0, -1).every((member) => hasSavedMessages(run, member))
    : robustMembers.every((member) => existsSync(join(cwd, run, member, 'model.safetensors')))
}

async function runAndStop(cli: string, run: RobustRun): Promise<void> {
  const start = (member: string, words: readonly string[]) => {
    const hangsIn = member === robustMembers.at(-1) ? stoppedRound : 0
    return startMember(run, member, words, { cli, cwd, trainerArguments: `${hangsIn} ${savedRoundMs}` })
  }
  const [first, ...others] = robustMembers
  const founder = start(first, ['--swarm', await writeSwarmFile(cli, run)])
  const peers = [founder]
  try {
    for (const member of others) peers.push(start(member, await founder.invitation()))
    while (!mayStop(run)) {
      const ended = peers.find(({ hasEnded }) => hasEnded)
      if (ended) throw new Error(`a member of the run ${run} ended too early:\n${ended.errors}`)
      await setTimeout(10)
    }
  } finally {
    for (const peer of peers) peer.kill('SIGINT')
    for (const peer of peers) await peer.ended()
  }
}

/** @param cli the release's bin/medoid.js */
export async function recordRobustRuns(cli: string, stored: string): Promise<void> {
  mkdirSync(cwd)
  try {
    writeFileSync(join(cwd, 'table.csv'), tableText())
    writeFileSync(join(cwd, 'facts.yaml'), facts)
    cpSync(halvingTrainer, join(cwd, 'trainer.ts'))
    for (const run of robustRuns) await runAndStop(cli, run)
    storeRecording(join(stored, 'robust'))
  } finally {
    rmSync(cwd, { recursive: true })
  }
}
