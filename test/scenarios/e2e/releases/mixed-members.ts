/**
 * An earlier release starts a run with a quantised model, and is stopped. The run continues with some or all members
 * upgraded to this build. Later, one member of each release is stopped or killed, and restarted. Needs a build.
 *
 *     npx node test/scenarios/e2e/releases/mixed-members.ts CLONE [WORD]
 *
 * CLONE is a built clone of release 0.5.0 or later. WORD selects the cases with that word in their names.
 * The swarms have the defaults of `init --script`, but no server optimiser. So from 0.6.0 on those with f > 0 have commitments.
 */
import assert from 'node:assert/strict'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { faultKinds } from '../../../../src/messaging/fault.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { Medoid, setFlags } from '../../../harness/medoid-process.ts'
import { rosterIn } from '../../../harness/recorded-roster.ts'
import { type LogEntry, RestartableSwarm } from '../../../harness/restartable-swarm.ts'

const [clone, word = ''] = process.argv.slice(2)
if (clone === undefined) throw new Error('Name a built clone of the earlier release.')
const earlier = resolve(clone, 'bin/medoid.js')
const current = join(import.meta.dirname, '../../../../bin/medoid.js')
const trainer = `"${process.execPath}" "${join(import.meta.dirname, 'counting-trainer.ts')}"`

interface Case {
  readonly n: number
  readonly f: number
  /** The members that stay on the earlier release. The founder is 0. */
  readonly old: readonly number[]
  /** This build writes the swarm file and founds the run, and the earlier members join it. */
  readonly isFresh?: true
  readonly isLearn?: true
}

const { version } = JSON.parse(await readFile(resolve(clone, 'package.json'), 'utf8'))
const knowsCommitments = version !== '0.5.0'
const knowsLearnOption = !['0.5.0', '0.6.0'].includes(version)

/** With a server optimiser, the weights would not count the rounds. */
const withoutMomentum = knowsCommitments ? ['agreement.serverOptimiser=none'] : []
const plainLearn = ['--learn', 'median', ...setFlags(['training.scriptMomentum=0'])]

/**
 * By how many rounds quantisation may move a weight.
 *
 * Local steps correct each rounding error in the next round. LEARN's errors add up, so its trainer sends updates that 4 bits
 * hold exactly. Only its last round is then rounded, with 8 bits, whose levels are under 1/16 of a block's least speed apart.
 */
const maxError = { localSteps: 1, learn: 1 / 16 }

const cases: Readonly<Record<string, Case>> = {
  'all four members upgrade': { n: 4, f: 1, old: [] },
  'one of four stays': { n: 4, f: 1, old: [3] },
  'two of four stay, with the founder': { n: 4, f: 1, old: [0, 3] },
  'three of four stay': { n: 4, f: 1, old: [1, 2, 3] },
  'with f = 0, the joiner stays': { n: 2, f: 0, old: [1] },
  'with f = 0, the founder stays': { n: 2, f: 0, old: [0] },
  ...(knowsCommitments && { 'two of four join a fresh swarm': { n: 4, f: 1, old: [2, 3], isFresh: true } }),
  ...(knowsLearnOption && {
    'under LEARN, two of four stay, with the founder': { n: 4, f: 1, old: [0, 3], isLearn: true },
    'under LEARN, two of four join a fresh swarm': { n: 4, f: 1, old: [2, 3], isFresh: true, isLearn: true },
  }),
}

/** What counting-trainer.ts prints: the number of rounds that the weights of a model have counted. */
interface Counts {
  readonly member: number
  readonly kind: string
  readonly step: number
  readonly least: number
  readonly median: number
  readonly most: number
}

function countsIn({ log }: RestartableSwarm): Counts[] {
  return log.flatMap(({ msg, member }) => {
    const printed = /counts (\{.*\})$/.exec(msg)?.[1]
    return printed === undefined ? [] : { ...JSON.parse(printed), member }
  })
}

const isBlame = ({ code }: LogEntry): boolean =>
  Object.entries(faultKinds).some(([kind, [verdict]]) => kind === code && verdict === 'reject')

async function assertVerifies(cli: string, data: string): Promise<void> {
  await new Medoid(
    ['verify', 'record.json', 'model.safetensors', '--roster', rosterIn(join(data, 'record.json'))],
    { cli, cwd: data },
  ).succeeds()
}

for (const [name, { n, f, old, isFresh, isLearn }] of Object.entries(cases).filter(([name]) =>
  name.includes(word),
))
  test(name, { timeout: 600_000 }, async (t) => {
    await using directory = await makeTemporaryDirectory('medoid-mixed-')
    // The updates are pulled, like those of a large model.
    const settings = [`f=${f}`, 'training.steps=80', 'limits.inlineBytes=1024']
    const protocol = isLearn ? plainLearn : setFlags(withoutMomentum)
    const init = ['--script', ...setFlags(settings), ...protocol]
    const up = ['--trainer', isLearn ? `${trainer} --on-levels` : trainer, '--threads', '1', '--no-baseline']
    const cli = isFresh ? current : earlier
    await using swarm = new RestartableSwarm({ directory: directory.path, cli, n, init, up })
    const upgraded = swarm.members.filter((member) => !old.includes(member))
    const slow = join(directory.path, 'slow')

    await writeFile(slow, '')
    swarm.install(old, earlier)
    // `init --script` writes a setting of 0.10.0, and `init --learn` later ones.
    const needsOption = isLearn || version !== '0.10.0'
    await swarm.found(isFresh && needsOption ? ['--oldest-member', version] : [])
    if (knowsCommitments && f > 0 && !isLearn)
      assert.match(await readFile(join(directory.path, 'swarm.yaml'), 'utf8'), /^ +commitReveal: auto/m)
    await swarm.untilAllTrain(9)
    await swarm.stop(swarm.members, 'SIGINT')
    swarm.restart(upgraded, current)
    swarm.restart(old)
    for (const member of [...old.slice(-1), ...upgraded.slice(-1)]) {
      await swarm.untilAllTrain((swarm.completedRounds(1).at(-1) ?? 0) + 4)
      // With f = 0, a killed member of 0.5.0 contributes its outdated checkpoint. Only its upgrade can fix that.
      await swarm.stop([member], f === 0 && old.includes(member) ? 'SIGINT' : 'SIGKILL')
      swarm.restart([member])
    }
    await swarm.untilAllTrain()
    await rm(slow)
    const reports = await swarm.finish()

    const rounds = swarm.completedRounds(f + 1).length
    const ends = countsIn(swarm).filter(({ kind }) => kind === 'end')
    for (const { member, least, median, most } of ends)
      t.diagnostic(`member ${member}: ${rounds} rounds, counted as ${least} to ${most}, median ${median}`)
    assert.deepEqual(
      reports.flatMap(({ faults }) => faults),
      [],
    )
    // A report has only the faults that its own process has seen.
    assert.deepEqual(swarm.log.filter(isBlame), [])
    assert.equal(ends.length, n)
    for (const { least, median, most } of ends) {
      assert.ok(Math.abs(median - rounds) < 0.25, 'the model has the training of every completed round')
      const error = Math.max(rounds - least, most - rounds)
      assert.ok(error < maxError[isLearn ? 'learn' : 'localSteps'], `a weight is ${error} rounds off`)
    }
    for (const member of swarm.members)
      await assertVerifies(old.includes(member) ? current : earlier, swarm.dataOf(member))
  })
