import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { test } from 'node:test'
import { Command, type Option } from 'commander'
import { watchRepeatedOptions } from '../../../../src/cli/shared/declaration.ts'

const folder = new URL('../../../../src/cli/', import.meta.url)
const modules = await Promise.all(
  globSync('*/declare.ts', { cwd: folder }).map((file) => import(new URL(file, folder).href)),
)

/** Returns the program with all commands. They do nothing, and need no argument and no option. */
function idleProgram(write: (line: string) => void): Command {
  const program = new Command().exitOverride()
  for (const [name, declare] of modules.flatMap(Object.entries<(...args: unknown[]) => void>))
    if (name.startsWith('declare')) declare(program, {})
  for (const { command } of commandsOf(program)) {
    command.action(() => {})
    for (const argument of command.registeredArguments) argument.argOptional()
    for (const option of command.options) option.makeOptionMandatory(false)
  }
  watchRepeatedOptions(program, write)
  return program
}

function commandsOf(parent: Command, above: readonly string[] = []): { path: string[]; command: Command }[] {
  return parent.commands.flatMap((command) => {
    const path = [...above, command.name()]
    return [{ path, command }, ...commandsOf(command, path)]
  })
}

const written: string[] = []
const program = idleProgram((line) => written.push(line))

function parse(path: readonly string[], ...words: string[]) {
  program.parse([...path, ...words], { from: 'user' })
  const { command } = commandsOf(program).find((one) => `${one.path}` === `${path}`) ?? assert.fail()
  return { values: command.opts(), warnings: written.splice(0) }
}

function twoValuesFor({ argChoices, long, flags }: Option): readonly string[] {
  if (long === '--line') return ['1Mbit,1ms', '2Mbit,2ms']
  if (long === '--shard') return ['1/2', '2/2']
  return argChoices ?? (flags.includes('=') ? ['a=1', 'b=2'] : ['31', '47'])
}

test('every repeated option collects its values, or keeps the last and warns', () => {
  const options = commandsOf(program).flatMap(({ path, command }) =>
    command.options
      .filter(({ required, optional }) => required || optional)
      .map((option) => ({ path, option })),
  )
  assert.ok(options.length > 150)
  for (const { path, option } of options) {
    const [first = '', second = ''] = twoValuesFor(option)
    const [flag, name] = [`${option.long}`, option.attributeName()]
    const label = `${path.join(' ')} ${flag}`
    const alone = parse(path, flag, second).values[name]
    const { values, warnings } = parse(path, flag, first, flag, second)
    if (Array.isArray(alone) || /repeatable/.test(option.description) || flag === '--join') {
      assert.deepEqual(`${values[name]}`.split(',').sort(), [first, second], label)
      assert.deepEqual(warnings, [], label)
    } else {
      assert.deepEqual(values[name], alone, label)
      assert.equal(warnings.length, 1, label)
      assert.ok(warnings[0]?.includes(`${flag} ${first}`), label)
    }
  }
})

test('equal values need no warning, but an opposite flag and a second value of a setting do', () => {
  assert.deepEqual(parse(['up'], '--data', 'a', '--data', 'a', '--json', '--json').warnings, [])
  assert.match(`${parse(['up'], '--ledger', 'a', '--no-ledger').warnings}`, /"--ledger a" is ignored/)
  assert.match(`${parse(['init'], '--set', 'n=4', '--set', 'n=7').warnings}`, /"--set n=4" is ignored/)
})

test('the warning follows the format of the log, and hides credentials', () => {
  const trainers = ['--trainer', 'train --password hunter2hunter2', '--trainer', 'train']
  const [line = ''] = parse(['up'], '--log', 'json', ...trainers).warnings
  assert.equal(JSON.parse(line).code, 'COMMAND_REPEATED_OPTION')
  assert.doesNotMatch(line, /hunter2/)
})

test('the last --join comes first, and pasted values lose their line ends', () => {
  const words = ['--join', 'a', '--join', 'b', '--listen', 'c, d\r', '--swarm-id', 'e\r']
  assert.partialDeepStrictEqual(parse(['up'], ...words).values, {
    join: 'b,a',
    listen: ['c', 'd'],
    swarmId: 'e',
  })
})
