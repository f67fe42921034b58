/** Commands that only read a state directory, on this machine or on another that shares the folder. */

import { parse } from 'csv-parse/sync'
import fc from 'fast-check'
import { strFromU8, unzipSync } from 'fflate'
import { keyPath } from '../../../../src/daemon/state/key-place.ts'
import { onLoopback } from '../../../harness/medoid-process.ts'
import { finish, getUnderWay } from '../drive.ts'
import { filesUnder, readBytes, readJson, readModel, readText } from '../files.ts'
import { checkStatus } from '../invariants/status.ts'
import { changesNothing, everything } from '../invariants/unchanged.ts'
import { type Life, secret } from '../life.ts'
import { someOf } from '../setup.ts'
import { type Site, spellings } from '../site.ts'
import { plainly, sourceWords } from '../up-words.ts'
import { type Action, action, anyMember, hasScript } from './action.ts'

interface Asking {
  readonly site: Site
  /** The state directory as typed. */
  readonly data: string
  readonly options: readonly string[]
  readonly elsewhere: boolean
  /** Runs a command with the drawn options. */
  ask(...words: string[]): ReturnType<Life['type']>
}

function question(
  weight: number,
  groups: string[][],
  check: (life: Life, asking: Asking) => Promise<void>,
): Action {
  const when = fc.constantFrom('now', 'now', 'under way', 'finished')
  return action({
    weight,
    choices: fc.record({
      when,
      who: anyMember,
      path: spellings,
      elsewhere: fc.boolean(),
      drawn: someOf(...groups),
    }),
    async run(life, { when, who, path, elsewhere, drawn }) {
      if (when === 'under way' && hasScript(life)) await getUnderWay(life, plainly)
      else if (when !== 'now') await finish(life, plainly)
      const site = life.member(who)
      const options = drawn.flatMap((option) => option.split(' '))
      const ask = (...words: string[]) => life.type(site, [...words, ...options], { elsewhere })
      const asking = { site, data: site.spell(path), options, elsewhere, ask }
      await changesNothing(life, site, 'a question', everything, () => check(life, asking))
    },
  })
}

export const status = question(3, [['--json']], (life, { site, data, options, elsewhere }) =>
  checkStatus(life, site, [...(data.startsWith('.medoid') ? [] : ['--data', data]), ...options], elsewhere),
)

export const key = question(1, [['--json']], async (life, { site, data, ask }) => {
  const { text } = await ask('key', '--data', data)
  life.expect(text.includes(site.peer), 'a member keeps its identity', text)
})

export const curves = question(2, [['--out curves.csv']], async (life, { site, data, options, ask }) => {
  const { code, output, text } = await ask('curves', '--data', data)
  if (!life.run.isFinished) return
  const [header = [], ...rows] = parse(options.length > 0 ? readText(site.file('curves.csv')) : output)
  life.expect(new Set(header).size === header.length, 'the columns of a table differ', `${header}`)
  const steps = rows.map((row) => Number(row[header.indexOf('step')]))
  life.expect(code === 0, 'a finished run has curves', text)
  if (!life.has('never-evaluates'))
    life.expect(
      Math.max(...steps) === site.model?.step,
      'the curves end with the model',
      `${steps}; ${site.model?.step}`,
    )
})

export const pack = question(1, [['--whole-log']], async (life, { site, data, ask }) => {
  const { code, text } = await ask('pack', '--data', data, '--out', 'help.zip')
  life.expect(code === 0 || site.starts.length === 0, 'a started member can be packed', text)
  const zip = readBytes(site.file('help.zip'))
  const token = readJson<{ token: string }>(site.state('page.json'))?.token ?? secret
  const secrets = [secret, token, readText(keyPath(site.state())), `notes.txt of ${site.name}`]
  for (const [name, bytes] of Object.entries(zip ? unzipSync(zip) : {}))
    life.expect(!secrets.some((word) => strFromU8(bytes).includes(word)), 'no secret is packed', name)
})

export const open = question(1, [], async (life, { site, data, elsewhere }) => {
  const page = life.spawn(site, ['open', '--data', data, '--no-browser'], { elsewhere })
  await life.until('open prints an address', () => page.hasEnded || page.output.includes('http://'))
  life.expect(
    page.output.includes('http://') || !life.run.isFinished,
    'a finished run has a page',
    page.errors,
  )
  page.kill('SIGINT')
  await life.until('open ends', () => page.hasEnded)
})

export const doctor = question(
  1,
  [['--json'], ['--line', '50Mbit,30ms']],
  async (life, { site, data, ask }) => {
    const origin = site.origin?.[0] === '--swarm' ? site.origin : []
    const first = life.member(0)
    const joining =
      site !== first && first.isRunning ? ['--join', first.address, '--swarm-id', `${life.run.swarm}`] : []
    await ask('doctor', '--data', data, ...origin, ...joining, ...onLoopback, ...sourceWords(life))
  },
)

export const check = question(1, [['--json']], async (life, { site, data, ask }) => {
  const { code, text } = await ask('check', data)
  life.expect(code === 0 || !site.hasJoined, "a member's swarm can be checked", text)
})

const useModel = (...command: string[]): Action => ({
  ...question(2, [['--own'], ['--no-calibration', '--json']], async (life, { site, data, options, ask }) => {
    const { code, text } = await ask(...command, data, 'table.csv')
    if (!life.run.isFinished) return
    const used = options.includes('--own') ? readModel(site.state('own.safetensors')) : site.model
    // An evaluator has no class frequencies of training data.
    const lacksFrequencies = site.isEvaluator && text.includes('MODEL_NOT_CALIBRATED')
    if (used?.swarm === life.run.swarm)
      life.expect(code === 0 || lacksFrequencies, 'a current model can be used', text)
    else
      life.expect(
        code !== 0 || /warn|earlier/.test(text),
        'no stale model is used in silence',
        `of round ${used?.step}`,
      )
  }),
  isPossible: (life) => !hasScript(life),
})
export const evaluate = useModel('evaluate')
export const predict = useModel('predict', '--out', 'predictions.csv')

/** Tries the record on the other models of the directory: own, best and earlier ones. */
export const verify = question(1, [], async (life, { site, data, ask }) => {
  if (!life.run.isFinished) return
  const signed = life.members.map(({ model }) => model?.weights)
  const other = filesUnder(site.state()).find(
    (name) =>
      /(?:own|model)\.safetensors$/.test(name) && !signed.includes(readModel(site.state(name))?.weights),
  )
  const { code, text } = await ask(
    'verify',
    `${data}/record.json`,
    `${data}/${other ?? 'notes.txt'}`,
    '--swarm-id',
    `${life.run.swarm}`,
  )
  life.expect(code !== 0, 'verify refuses a model that nobody has signed', text)
  const foreign = await ask('verify', `${data}/record.json`, '--roster', '0'.repeat(64))
  life.expect(foreign.code !== 0, 'verify refuses the record of other members', foreign.text)
  if (!life.search.offers('verify', '--signer')) return
  const signers = life.members.flatMap(({ peer }) => ['--signer', peer])
  const files = [`${data}/record.json`, `${data}/model.safetensors`]
  const known = await ask('verify', ...files, ...signers)
  life.expect(known.code === 0, "verify accepts an honest swarm's model", known.text)
  const unknown = await ask('verify', ...files)
  life.expect(unknown.code !== 0, 'a verdict without known keys says so', unknown.text)
})
