/** The tables of RULES.md, from the rows of the table of rules and their doc comments. */
import { parseRule } from '../../src/gar/pipeline.ts'
import type { RuleRow } from '../../src/gar/rule-row.ts'
import { ruleTable } from '../../src/gar/rule-table.ts'
import { type DocComment, memberComments } from './doc-comments.ts'
import { bareRanges, code, table } from './table.ts'

const source = 'src/gar/rule-table.ts'

type DocumentedRule = DocComment & { readonly row: RuleRow }

/** Returns the page's generated parts by their names. */
export function ruleTables(): Record<string, string> {
  const comments = memberComments(source, 'rows')
  const rules = [...ruleTable].map(([name, row]) => {
    const comment = comments.find((one) => one.name === name)
    if (comment === undefined) throw new Error(`${source}: write the row of ${name} as "${name}: ..."`)
    return { ...comment, row }
  })
  const ofKind = (kind: RuleRow['kind']) => stageTable(rules.filter(({ row }) => row.kind === kind))
  return {
    rules: ofKind('rule'),
    'pre-aggregators': ofKind('pre-aggregator'),
    parameters: parameterTable(rules),
  }
}

/** A pre-aggregator has no bound by itself, so the table shows the bound with `trmean` after it. */
function stageTable(rules: readonly DocumentedRule[]): string {
  const rows = rules.map(({ name, summary, row }) => {
    const { bound } = parseRule(row.kind === 'rule' ? name : `${name}>trmean`)
    return [code(name), summary, `${bound}`]
  })
  return table(['name', 'result', 'bound'], rows)
}

/** Rules with an equal parameter share its row. The first rule that has a parameter describes it. */
function parameterTable(rules: readonly DocumentedRule[]): string {
  const uses = rules.flatMap(({ name: rule, row }) =>
    Object.entries(row.parameters).map(([name, parameter]) => ({ rule, name, parameter })),
  )
  const groups = Map.groupBy(uses, ({ name, parameter }) => `${name}=${parameter.default}`)
  const rows = [...groups].flatMap(([assignment, group]) =>
    group.slice(0, 1).map(({ rule, name, parameter }) => {
      const about = rules.find(({ parameters }) => parameters.has(name))?.parameters.get(name)
      if (about === undefined)
        throw new Error(`${source}: add "@param ${name} ..." to the comment of ${rule}`)
      const owners = group.map((use) => code(use.rule)).join(', ')
      return [code(assignment), owners, `${about} (${bareRanges(parameter.allowed)})`]
    }),
  )
  return table(['parameter and default', 'rules', 'meaning and allowed values'], rows)
}
