/** The choices that hold for a whole sequence. The first value of each is the one that shrinking prefers. */
import { existsSync } from 'node:fs'
import fc from 'fast-check'
import { folderOf, releases } from '../../releases/releases.ts'
import type { Encoding } from '../lost-training/counters.ts'

export const folders = {
  plain: 'state',
  spaces: "Zoë's state dir",
  default: '.medoid/founder',
  // Too long for the path of a socket.
  long: `${'deep-'.repeat(20)}/state`,
}

export interface Setup {
  readonly kind: 'script' | 'table' | 'private'
  readonly members: number
  /** @default 0 */
  readonly f?: number
  readonly folder: keyof typeof folders
  /** The arguments of train.py. */
  readonly habits?: readonly string[]
  /** Decides the size of a script's model. @default 'exact' */
  readonly encoding?: Encoding
  /** @default that of `medoid init` */
  readonly saveEverySteps?: number
  /** The sequence begins with an upgrade: with the directories that this release has stored. */
  readonly release?: string
  readonly isNamed?: boolean
  readonly isListed?: boolean
  /** The last joiner only evaluates, if there is one that can. */
  readonly hasEvaluator?: boolean
  /** Only the first member has a port. */
  readonly dialOnly?: boolean
  readonly namesLedger?: boolean
  /** The sequence is one of study/, with its own script, actions and invariants. */
  readonly isStudy?: boolean
  /** The sites of a study do not publish their metrics. */
  readonly keepsMetrics?: boolean
}

/** Draws at most one word of each group. */
export const someOf = (...groups: string[][]): fc.Arbitrary<string[]> =>
  fc
    .tuple(...groups.map((group) => fc.constantFrom('', ...group)))
    .map((words) => words.filter((word) => word !== ''))

const habits = someOf(
  ['validates', 'validates', 'local', 'local', 'never-evaluates'],
  ['', 'breaks', 'breaks', 'leaves', 'stops'],
  ['', 'crashes', 'idles', 'fails-afterwards'],
  ['exact-tensor', 'odd-metrics'],
  ['with'],
  ['facts'],
  ['', 'exchanged-labels', 'sound-labels'],
)
const encoding = fc.constantFrom<Encoding>(
  'exact',
  'exact',
  'exact',
  'quantised',
  'quantised',
  'larger scales',
)
const folder = fc.constantFrom('plain', 'spaces', 'default', 'long')
const common = {
  folder,
  isNamed: fc.boolean(),
  isListed: fc.boolean(),
  dialOnly: fc.boolean(),
  hasEvaluator: fc.boolean(),
}
const members = fc.constantFrom(1, 1, 2)
/** Earlier releases have stored only runs on MNIST, which take too long. */
const release = fc.constantFrom(...releases.filter((name) => existsSync(folderOf(name, 'stored/table.csv'))))

export const studySetups: fc.Arbitrary<Setup> = fc.record({
  kind: fc.constant('script'),
  isStudy: fc.constant(true),
  members: fc.constantFrom(2, 2, 3),
  folder,
  dialOnly: fc.boolean(),
  keepsMetrics: fc.constantFrom(false, false, true),
})

/** The smallest swarm that goes on without a member. */
export const tolerantSetups: fc.Arbitrary<Setup> = fc.record({
  kind: fc.constant('script'),
  members: fc.constant(4),
  f: fc.constant(1),
  isListed: fc.constant(true),
  habits: someOf(['validates', 'local', 'local'], ['with'], ['facts'], ['exact-tensor']),
  encoding: fc.constantFrom<Encoding>('exact', 'quantised'),
  saveEverySteps: fc.constantFrom(2, 1, 5),
  folder,
  isNamed: fc.boolean(),
})

export const setups: fc.Arbitrary<Setup> = fc.oneof(
  {
    weight: 18,
    arbitrary: fc.record({
      kind: fc.constant('script'),
      members: fc.constantFrom(1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 3),
      habits,
      encoding,
      saveEverySteps: fc.constantFrom(2, 2, 1, 5, 100),
      ...common,
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('table'), members, ...common }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant('private'), members, namesLedger: fc.boolean(), ...common }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('table'), members, folder, release }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('private'), members: fc.constant(1), folder, release }),
  },
)
