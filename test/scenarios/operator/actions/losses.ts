/** One member loses the newer files of its state directory, while another still holds the model. */
import { rmSync, writeFileSync } from 'node:fs'
import fc from 'fast-check'
import { type Backup, backUp, replaceState } from '../../lost-training/state-loss.ts'
import { finish, getUnderWay, stop, trainOn } from '../drive.ts'
import { readBytes } from '../files.ts'
import { checkNothingLost } from '../invariants/nothing-lost.ts'
import { type Life, lastWords } from '../life.ts'
import type { Site } from '../site.ts'
import { type Manner, manners } from '../up-words.ts'
import { voteForChange } from '../voting.ts'
import { action, anyMember, hasScript } from './action.ts'

/** The signal that the other members get meanwhile, if any. */
const othersSignal = fc.constantFrom(null, null, 'SIGTERM', 'SIGKILL')

/** Enough for a loss to exceed `toleratedRounds`. */
const roundsAtStake = 3

const isPossible = (life: Life) => hasScript(life) && !life.has('idles')

/** Some scripts end their first run after round 5, which leaves too few rounds. Its continuation has enough. */
async function finishShortRun(life: Life, manner: Manner): Promise<void> {
  const endsEarly = ['stops', 'breaks', 'leaves'].some((habit) => life.has(habit))
  if (endsEarly && life.run.after === 0) await finish(life, manner)
}

/** Trains with at least two training members, and votes for a second one if necessary. Returns false if the run ends. */
async function trainTogether(life: Life, manner: Manner): Promise<boolean> {
  if (!(await getUnderWay(life, manner))) return false
  if (life.trainers.length < 2) await voteForChange(life, manner, 'add')
  return trainOn(life, manner, roundsAtStake)
}

async function crash(life: Life, site: Site, backup: Backup, signal: NodeJS.Signals | null): Promise<void> {
  await stop(life, [site], 'SIGKILL')
  if (signal !== null) await stop(life, life.members, signal)
  checkNothingLost(life)
  life.transcript.push(`# ${site.name} has only its key${backup.size > 0 ? ' and its backup' : ''}`)
  replaceState(site.state(), backup)
  site.noteLoss(life.processes.length)
  life.search.count('losses', signal === null ? 'while the others run' : 'while all are stopped')
  if (life.run.after > 0) life.search.count('losses', 'in a continuation')
}

export const loseDirectory = action({
  weight: 7,
  choices: fc.record({ manner: manners, who: anyMember, others: othersSignal }),
  isPossible,
  async run(life, { manner, who, others }) {
    await finishShortRun(life, manner)
    if (!(await trainTogether(life, manner))) return
    // The first member has the address that the others join.
    const site = life.trainers.at(1 + (who % (life.trainers.length - 1))) ?? life.member(-1)
    await crash(life, site, new Map(), others)
    life.search.count('losses', 'all but the key')
    site.origin = undefined
    site.from = []
    site.rememberedBest = undefined
    await getUnderWay(life, manner)
  },
})

export const restoreBackup = action({
  weight: 7,
  choices: fc.record({
    manner: manners,
    who: anyMember,
    others: othersSignal,
    isOfEarlierRun: fc.constantFrom(false, false, true),
  }),
  isPossible,
  async run(life, { manner, who, others, isOfEarlierRun }) {
    await finishShortRun(life, manner)
    // With a backup of a roster of one, a member trains alone, and reaches nobody (src/daemon/recovery/README.md).
    if (life.members.length === 1 && !(await trainTogether(life, manner))) return
    if (isOfEarlierRun) await finish(life, manner)
    else if (!(await getUnderWay(life, manner))) return
    const site = life.trainers.at(who % life.trainers.length) ?? life.member(0)
    const { members } = life
    const step = isOfEarlierRun ? site.report?.swarm.steps : life.run.after
    const { rememberedBest } = site
    const backup = backUp(site.state())
    life.transcript.push(`# ${site.name} backs up its directory`)
    if (!(await trainTogether(life, manner))) return
    // `--rounds` cannot continue from the backup of a run that has finished only since.
    if (life.run.after !== step) return
    await crash(life, site, backup, others)
    const age = life.members === members ? 'this roster' : 'an earlier roster'
    life.search.count('losses', `backup of ${isOfEarlierRun ? 'an earlier run' : age}`)
    site.rememberedBest = rememberedBest
    await getUnderWay(life, manner)
  },
})

const damages = {
  /** The first counter stays a finite number, so only a checksum shows this. */
  'a flipped bit'(bytes: Buffer): Buffer {
    const exponent = 8 + bytes.readUInt32LE() + 3
    bytes.writeUInt8(bytes.readUInt8(exponent) ^ 0x10, exponent)
    return bytes
  },
  'a missing end': (bytes: Buffer) => bytes.subarray(0, -100),
}

export const damageCheckpoint = action({
  weight: 5,
  choices: fc.record({
    manner: manners,
    who: anyMember,
    stopsAll: fc.boolean(),
    damage: fc.constantFrom('a flipped bit', 'a flipped bit', 'a missing end'),
  }),
  isPossible,
  async run(life, { manner, who, stopsAll, damage }) {
    await finishShortRun(life, manner)
    if (!(await trainTogether(life, manner))) return
    const site = life.trainers.at(who % life.trainers.length) ?? life.member(0)
    // SIGTERM saves the model, so the others hold every round that the damaged file has.
    await stop(life, stopsAll ? life.members : [site], 'SIGTERM')
    const path = site.state('checkpoint.safetensors')
    const bytes = readBytes(path)
    if (bytes === undefined) return
    life.transcript.push(`# the checkpoint of ${site.name} has ${damage}`)
    life.search.count('losses', `checkpoint with ${damage}`)
    // The model may be a hard link to the same file.
    rmSync(path)
    writeFileSync(path, damages[damage](bytes))
    site.hasDamagedCheckpoint = true
    await getUnderWay(life, manner)
    site.hasDamagedCheckpoint = false
    const { process } = site
    life.expect(
      process?.errors.includes('checkpoint.safetensors'),
      'a damaged file is named',
      `${site.name}: ${process && lastWords(process)}`,
    )
  },
})
