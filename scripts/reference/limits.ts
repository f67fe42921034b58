/** The tables of LIMITS.md. Each row has a constant's value, and the first sentence of its doc comment. */
import type { Allowance } from '../../src/peer/limits/allowance.ts'
import { defaultHostLimits } from '../../src/peer/limits/connections.ts'
import { constantComment, firstSentence, inClone, memberComments } from './doc-comments.ts'
import { code, table } from './table.ts'

/** The limits that users can meet, by section and by file. A name may select a field, as `memberAllowance.streams` does. */
const sections: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  'A swarm and its run': {
    'src/peer/limits/membership.ts': [
      'maxMembers',
      'maxDescriptionLength',
      'maxRosterChanges',
      'maxOpenVotes',
    ],
    'src/peer/limits/notes.ts': ['maxPatienceMs', 'maxMetricNames'],
    'src/results/scores/score-report.ts': ['maxScoredClasses'],
    'src/settings/swarm-file/swarm-schema.ts': ['maxModelBytes'],
    'src/settings/lookup-tables.ts': ['maxLookupTables'],
    'src/model/trainer/messages.ts': ['maxTrainerParameters', 'maxTensors', 'maxMessageLength'],
    'src/model/trainer/case-limits.ts': ['maxCaseNumbers', 'maxCaseClasses'],
    'src/data/roc.ts': ['maxExactScores'],
    'src/data/shared-facts.ts': ['maxSummaryBytes'],
    'src/data/label-check.ts': ['maxCheckedClasses'],
  },
  Studies: {
    'src/study/terms.ts': ['maxStudyRuns'],
    'src/study/membership/site-change.ts': ['maxSiteChanges', 'maxSitesInChange'],
  },
  Floods: {
    'src/peer/limits/connections.ts': [
      'maxStrangers',
      'maxConnectionsPerSecondPerHost',
      'strangerAllowance.bytes',
      'memberAllowance.streams',
      'maxUnsentBytes',
      'workPerSecondMs',
    ],
  },
}

type Exports = Readonly<Record<string, unknown>>

const paths = Object.values(sections).flatMap(Object.keys)
const exportsByPath = new Map<string, Exports>(
  await Promise.all(paths.map(async (path) => [path, await import(inClone(path).href)] as const)),
)

/** The limits that are fields of an object with defaults, by the interface that documents them. */
const defaultsByInterface: Readonly<Record<string, Exports>> = {
  HostLimits: { ...defaultHostLimits },
}

export function limitTables(): string {
  return Object.entries(sections)
    .flatMap(([heading, files]) => {
      const rows = Object.entries(files).flatMap(([path, names]) =>
        names.map((name) => {
          const { about, value } = readLimit(path, name)
          return [firstSentence(about), code(name), limitText(value, name)]
        }),
      )
      return [`## ${heading}`, table(['meaning', 'constant', 'limit'], rows)]
    })
    .join('\n\n')
}

function readLimit(path: string, name: string): { about: string; value: unknown } {
  const fieldComment = (owner: string, field: string) =>
    memberComments(path, owner, [field])[0]?.summary ?? ''
  const [constant = '', field] = name.split('.')
  const value = exportsByPath.get(path)?.[constant]
  if (field !== undefined)
    return { about: fieldComment('PeerAllowance', field), value: (value as Exports)[field] }
  const [owner, defaults] = Object.entries(defaultsByInterface).find(([, fields]) => name in fields) ?? []
  if (owner !== undefined) return { about: fieldComment(owner, name), value: defaults?.[name] }
  return { about: constantComment(path, name).summary, value }
}

function limitText(value: unknown, name: string): string {
  if (value === undefined) throw new Error(`export ${name}, so that LIMITS.md can show its value`)
  if (typeof value === 'number') return value.toLocaleString('en')
  const { atOnce, perSecond } = value as Allowance
  return `${atOnce.toLocaleString('en')}, and ${perSecond.toLocaleString('en')} more each second`
}
