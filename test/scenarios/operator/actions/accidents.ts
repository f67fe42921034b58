/** Signals, moves and mistakes. */
import fc from 'fast-check'
import { onLoopback } from '../../../harness/medoid-process.ts'
import { canContinue, finish, getUnderWay, planMoreRounds, startAll, stop, trainOn, watch } from '../drive.ts'
import { checkStatus } from '../invariants/status.ts'
import { changesNothing, results } from '../invariants/unchanged.ts'
import { secret } from '../life.ts'
import { manners, sourceWords, upWords } from '../up-words.ts'
import { action, anyMember, hasScript } from './action.ts'

const signal = fc.constantFrom('SIGTERM', 'SIGINT', 'SIGKILL', 'SIGKILL')

export const interrupt = action({
  weight: 4,
  choices: fc.record({
    manner: manners,
    signal,
    who: fc.option(anyMember, { freq: 2 }),
    rounds: fc.constantFrom(1, 4, 5),
  }),
  async run(life, { manner, signal, who, rounds }) {
    if (!(await trainOn(life, manner, rounds))) return
    await stop(life, who === null || !hasScript(life) ? life.members : [life.member(who)], signal)
    await checkStatus(life, life.member(who ?? 0))
  },
})

/** Stops all while the last member is still missing. */
export const giveUpGathering = action({
  weight: 4,
  choices: fc.record({ manner: manners, signal }),
  isPossible: (life) =>
    life.members.length > 1 && (life.run.isFinished ? canContinue(life) : !life.member(0).hasJoined),
  async run(life, { manner, signal }) {
    if (life.run.isFinished) planMoreRounds(life)
    const early = life.members.slice(0, -1)
    await startAll(life, manner, early)
    await watch(
      life,
      'a joiner starts',
      () => early.every((site) => site.process?.output.includes(site.peer)),
      early,
    )
    await stop(life, early, signal)
    await checkStatus(life, life.member(0))
  },
})

/** Schedulers send these before the time limit, and a closed terminal sends SIGHUP. */
export const warnAndStop = action({
  weight: 2,
  choices: fc.record({
    manner: manners,
    who: anyMember,
    warning: fc.constantFrom('SIGHUP', 'SIGUSR1', 'SIGUSR2'),
  }),
  isPossible: hasScript,
  async run(life, { manner, who, warning }) {
    if (!(await getUnderWay(life, manner))) return
    const site = life.member(who)
    life.transcript.push(`${site.name}$ kill -${warning}`)
    life.search.count('signals', warning)
    site.process?.kill(warning)
    await life.type(site, ['status', '--data', site.folder])
    life.expect(site.process?.child.signalCode === null, 'only SIGKILL ends a member unsaved', warning)
    life.run.isDisturbed = true
    await stop(life, life.members, 'SIGTERM')
  },
})

/** All members come back at other ports, as the jobs of a cluster do. */
export const newAddress = action({
  weight: 2,
  choices: manners,
  isPossible: (life) => life.members.length > 1,
  async run(life, manner) {
    await getUnderWay(life, manner)
    await stop(life, life.members, 'SIGTERM')
    for (const { process, peer } of life.members) {
      const port = new RegExp(`/tcp/(\\d+)/p2p/${peer}`).exec(process?.output ?? '')?.[1]
      if (port !== undefined) life.transcript.push(`# port ${await life.occupy(Number(port))} is taken`)
    }
    await finish(life, manner)
  },
})

export const secondUp = action({
  weight: 1,
  choices: fc.record({ manner: manners, who: anyMember, elsewhere: fc.boolean() }),
  isPossible: hasScript,
  async run(life, { manner, who, elsewhere }) {
    if (!(await getUnderWay(life, manner))) return
    const site = life.member(who)
    const { text } = await life.type(site, upWords(life, site, manner), { elsewhere })
    life.expect(text.includes('DAEMON_DATA_IN_USE'), 'a directory has one peer at a time', text)
    await checkStatus(life, site)
  },
})

export const changedFact = action({
  weight: 2,
  choices: fc.record({ manner: manners, who: anyMember, command: fc.constantFrom('up', 'doctor') }),
  isPossible: (life) => life.has('facts') && life.search.offers('up', '--evaluate-only'),
  async run(life, { manner, who, command }) {
    await finish(life, manner)
    const site = life.member(who)
    const trainer = `${sourceWords(life)[1]} other-classes`
    await changesNothing(life, site, 'a refused command', results, async () => {
      const { code, text } = await life.type(site, [
        command,
        '--data',
        site.spell(manner.path),
        ...onLoopback,
        '--trainer',
        trainer,
      ])
      life.expect(code !== 0 && text.includes('the fact "classes"'), 'a changed fact is named', text)
    })
  },
})

const mistakes = [
  'up --rounds 1',
  'up --rounds 500 --drop nobody',
  'up --rounds 500 --add nobody',
  'up --swarm missing.yaml',
  'up --swarm table.csv',
  'up --certificate missing.pem',
  'up --announce nowhere',
  'up --rule missing.ts',
  'up --report table.csv/report.json',
  'init table.csv',
  'init other.yaml --from missing',
  'members end',
  'curves --run 99',
  'up --report STATE/record.json',
  'curves --out STATE/model.safetensors',
  'pack --out STATE/identity.key',
]

export const mistake = action({
  weight: 2,
  choices: fc.record({ manner: manners, who: anyMember, typed: fc.constantFrom(...mistakes) }),
  async run(life, { manner, who, typed }) {
    await finish(life, manner)
    const site = life.member(who)
    const words = `${typed} --data STATE`
      .split(' ')
      .map((word) => word.replace('STATE', site.spell(manner.path)))
    if (words[0] === 'up') words.push(...onLoopback, ...sourceWords(life))
    await changesNothing(life, site, 'a refused command', results, async () => {
      const { code, text } = await life.type(site, words)
      life.expect(
        code !== 0 && /[A-Z]+_[A-Z_]+|^error: /m.test(text),
        'a mistake gets a coded error',
        `${typed}: ${text}`,
      )
    })
    await checkStatus(life, site)
  },
})

/** A new site tries to join through a proxy that hangs up. Proxy and address are ports of this test. */
export const joinThroughProxy = action({
  weight: 1,
  choices: fc.record({
    scheme: fc.constantFrom('http://', ''),
    mark: fc.constantFrom('', '%23', '#', '/', '@'),
  }),
  async run(life, { scheme, mark }) {
    const site = life.addSite()
    const port = await life.occupy()
    const variables = { HTTPS_PROXY: `${scheme}user:${secret}${mark}1@127.0.0.1:${port}` }
    const address = `/ip4/127.0.0.1/tcp/${port}/tls/ws/p2p/${life.member(0).peer}`
    const joiner = life.spawn(site, ['up', '--data', site.folder, '--dial-only', '--join', address], {
      variables,
    })
    await life.until(
      'a joiner says what fails',
      () => joiner.hasEnded || / warn |[A-Z]_[A-Z]/.test(joiner.errors),
    )
    joiner.kill('SIGTERM')
    await life.until('a stopped member ends', () => joiner.hasEnded)
  },
})
