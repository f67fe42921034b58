import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { medoidCommand, quoteWord } from '../../../src/util/shell-command.ts'

test('a shell reads a quoted word as it was', () => {
  for (const word of ['swarm.yaml', '/my data/it\'s "here"', '$HOME', '*', 'nnm>trmean', ''])
    assert.equal(execFileSync('sh', ['-c', `printf %s ${quoteWord(word)}`], { encoding: 'utf8' }), word)
  assert.equal(quoteWord('/ip4/192.0.2.1/tcp/4001'), '/ip4/192.0.2.1/tcp/4001')
})

test('a command names medoid as it was started', (t) => {
  const { argv, env } = process
  t.after(() => Object.assign(process, { argv, env }))
  process.env = { ...env, npm_command: 'exec' }
  process.argv = ['node', '/clone/src/cli.ts']
  assert.equal(medoidCommand('check', 'my swarm.yaml'), "medoid check 'my swarm.yaml'")
  process.argv = ['node', '/clone/node_modules/.bin/medoid']
  assert.equal(medoidCommand('check', 'swarm.yaml'), 'npx medoid check swarm.yaml')
  process.env.MEDOID_COMMAND = 'my venv/bin/medoid'
  assert.equal(medoidCommand('key'), "'my venv/bin/medoid' key")
})
