import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Command } from 'commander'
import type { CommandContext } from '../../../../src/cli/shared/declaration.ts'
import { declareUp } from '../../../../src/cli/swarm/declare.ts'

function upCommand(): Command {
  const program = new Command().exitOverride().configureOutput({ writeErr() {} })
  declareUp(program, {} as CommandContext)
  return program.commands[0] ?? assert.fail('up is not declared')
}

test('the help of up begins with a few options', () => {
  const [, , options = ''] = upCommand().helpInformation().split('\n\n')
  assert.equal(
    options.match(/(?<=^ {2})--\S+/gm)?.join(' '),
    '--swarm --join --data --trainer --dataset --listen --attack',
  )
})
