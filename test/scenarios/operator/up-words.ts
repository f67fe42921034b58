/** The ways to type `medoid up`. */
import fc from 'fast-check'
import { onLoopback } from '../../harness/medoid-process.ts'
import { type Life, secret } from './life.ts'
import { type Setup, someOf } from './setup.ts'
import { type Site, type Spelling, spellings } from './site.ts'

export interface Manner {
  readonly path: Spelling
  /** Leaves out all that the directory remembers. */
  readonly isShort: boolean
  /** Whether a short command names the swarm again, by `--swarm`, `--join` or `--rounds`. */
  readonly namesSwarm?: boolean
  readonly options: readonly string[]
}

export const plainly: Manner = { path: 'plain', isShort: false, options: [] }

export const manners: fc.Arbitrary<Manner> = fc.record({
  path: spellings,
  isShort: fc.boolean(),
  namesSwarm: fc.boolean(),
  options: someOf(
    ['--best loss', '--best max:score', '--best min:score'],
    ['--baseline', '--no-baseline', '--no-own', '--own', '--personalise', '--metric loss'],
    [
      '--publish-metrics',
      '--no-publish-metrics',
      '--publish-scores',
      '--no-publish-scores',
      '--publish-own',
      '--no-publish-own',
      '--common-test table.csv',
      '--no-calibration',
      '--calibration',
    ],
    [
      '--sign-script train.py',
      '--stream',
      '--no-stream',
      '--outside-proof',
      '--no-ledger',
      '--trainer-timeout 900',
    ],
    ['--no-page', '--page', '--json', '--log json', '--log-level debug'],
  ),
})

/** The options that the manual rules out for a kind of member. */
const unfit: Record<Setup['kind'], RegExp> = {
  script: /--common-test/,
  table: /:score|--trainer/,
  private: /:score|--trainer|--publish-metrics|--publish-scores|--publish-own|--no-ledger/,
}

/** The options that say what a member trains on. `doctor` takes them too. */
export function sourceWords({ setup, search, run }: Life): string[] {
  if (setup.kind === 'script')
    return [
      '--trainer',
      [`PASSWORD=${secret}`, `'${search.python}'`, '-S train.py', ...(setup.habits ?? [])].join(' '),
    ]
  const words = ['--dataset', 'table.csv', '--backend', 'cpu']
  if (setup.kind === 'table' || setup.release !== undefined) return words
  if (setup.namesLedger) words.push('--ledger', 'own.ledger')
  return [...words, '--budget', '30', '--unit', 'patient', '--epsilon', `${run.epsilon ?? 3}`]
}

/** @param hasMoved whether the first member has another address than at its last start */
export function upWords(life: Life, site: Site, manner: Manner, hasMoved = false): string[] {
  const { setup, search, run } = life
  const first = life.member(0)
  const data = site.spell(manner.path)
  const options = manner.options
    .filter((option) => !unfit[setup.kind].test(option))
    .filter((option) => !(life.has('never-evaluates') && /--best|--baseline/.test(option)))
    .map((option) => option.split(' '))
    .filter(([option = '']) => search.offers('up', option))
  const words = ['up', '--data', data, '--report', `${data}/report.json`, '--threads', '1', ...options.flat()]
  const isShort = manner.isShort && site.hasJoined
  if (!isShort || setup.kind === 'script') words.push(...sourceWords(life))
  if (isShort && !hasMoved && !manner.namesSwarm) return words
  words.push(...(site.origin ?? []))
  if (site !== first && (hasMoved || site.origin === undefined)) words.push('--join', first.address)
  if (site !== first && site.origin === undefined) words.push('--swarm-id', `${run.swarm}`, ...site.from)
  if (isShort) return words
  if (site.isEvaluator) words.push('--evaluate-only')
  if (setup.isNamed) words.push('--name', site.name)
  return [...words, ...(setup.dialOnly && site !== first ? ['--dial-only'] : onLoopback)]
}
