import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lookupTablesOf } from '../../../../src/model/graph/parameters.ts'
import { openModel } from '../../../../src/model/training/open-model.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { chooseTables } from '../../../../src/settings/swarm-file/choose-tables.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import {
  formatSwarmDescription,
  parseSwarmDescription,
} from '../../../../src/settings/swarm-file/swarm-file.ts'

const words = { name: 'words', start: 0, end: 6 }
const users = { name: 'users', start: 6, end: 10 }
const model = { layout: [words, users], tables: ['words'] }
const chosen = (set: string[], signed?: object) => chooseTables(newSwarm(set), model, signed)
const signing = (lookupTables: (typeof words)[]) =>
  resolveSwarm({ defaults: 'plain', ...newSwarm(['model=10']).settings, lookupTables })
const refused = { code: 'SWARM_BAD_VALUE', message: /lookupTables/ }

test("a new swarm has the model's tables and the named ones", () => {
  assert.deepEqual(chosen([]), [words])
  assert.deepEqual(chosen(['lookupTables=[users]']), [words, users])
  assert.throws(() => chosen(['lookupTables=[user]']), refused)
  assert.throws(() => chosen(['lookupTables=[users]', 'agreement.rule=trmean']), refused)
})

test('other swarms have none', () => {
  const sets = 'lookupTables=none f=0 privacy.epsilon=3 agreement.rule=lenient agreement.protocol=monna'
  for (const set of sets.split(' ')) assert.equal(chosen([set]), undefined, set)
  const { lookupTables: _, ...earlier } = newSwarm([]).settings
  assert.equal(chooseTables(resolveSwarm({ ...earlier, defaults: 'plain' }), model), undefined)
})

test('a stored run keeps its tables whatever the script says now, and another wish makes another swarm', () => {
  assert.equal(chosen([], {}), undefined)
  for (const set of [[], ['lookupTables=[users]']])
    assert.deepEqual(chosen(set, { lookupTables: [users] }), [users])
  for (const wish of ['none', '[words]'])
    assert.notDeepEqual(chosen([`lookupTables=${wish}`], { lookupTables: [users] }), [users])
})

test('only tables are signed', () => {
  const { settings } = newSwarm([])
  assert.doesNotMatch(formatSwarmDescription(settings), /lookupTables/)
  const joined = parseSwarmDescription(formatSwarmDescription(signing([users]).settings))
  assert.deepEqual(joined.plan.tables, [users])
})

test('tables that overlap or leave the model are refused', () => {
  for (const tables of [[words, words], [{ ...users, end: 11 }], [{ ...users, end: 6 }]])
    assert.throws(() => signing(tables), refused)
})

test('the tables of a graph are those whose rows the data choose', async () => {
  const tablesOf = async (name: string) => lookupTablesOf(await openModel(name, { seed: 1 }))
  assert.deepEqual(await tablesOf('mlp:hidden=2'), [])
  assert.match(`${await tablesOf('table')}`, /^categories\.embedding[^,]*$/)
  assert.match(`${await tablesOf('gpt:layers=1,width=4')}`, /^token[^,]*$/)
  for (const form of ['defaults', 'older', 'recipe'])
    assert.match(
      `${await tablesOf(`${import.meta.dirname}/../../../scenarios/exports/files/tokens-${form}.onnx`)}`,
      /^embedding\.weight$/,
    )
})
