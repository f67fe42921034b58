import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Command } from 'commander'
import type { CommandContext } from '../../../../src/commands/shared/declaration.ts'
import { declareUp } from '../../../../src/commands/swarm/declare.ts'
import { releaseOfCommit } from '../../../../src/swarm-file/features.ts'
import { releases } from '../../../../src/util/settings-table.ts'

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

test('--oldest-member offers only versions, and still accepts commits', () => {
  const up = upCommand()
  assert.doesNotMatch(up.helpInformation(), /\b[0-9a-f]{8}\b/)
  for (const release of [...releases, ...Object.keys(releaseOfCommit)]) {
    up.parseOptions(['--oldest-member', release])
    assert.equal(up.opts().oldestMember, release)
  }
  assert.throws(() => up.parseOptions(['--oldest-member', '0.0.1']), /Allowed choices are 0\.1\.0, /)
})
