import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import manifest from '../../../package.json' with { type: 'json' }

/** Trains alone with a list as a metric, on an imitation of that Node.js. Returns the script's standard error. */
function outputOn(version: string): string {
  const program = `
    const medoid = await import(${JSON.stringify(import.meta.resolve('../../../src/client.ts'))})
    Object.defineProperty(process.versions, 'node', { value: '${version}' })
    if (${version.startsWith('20.')}) delete Iterator.prototype.take
    const swarm = await medoid.join([new Float32Array(1)])
    while (await swarm.receive()) await swarm.send({ recall: [0.5, 1] })`
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
    encoding: 'utf8',
  })
  assert.equal(status, 0, stderr)
  return stderr
}

test('a script on an older Node.js than that of package.json gets a warning, and still trains', () => {
  const least = manifest.engines.node.replace('>=', '')
  const output = outputOn('20.20.2')
  assert.ok(output.includes(`warning: medoid/client needs Node.js ${least} or later`), output)
  assert.match(output, /round 10 of 10 trained, recall_0 0\.5, recall_1 1/)
  assert.match(outputOn('22.17.1'), /warning: .* runs on 22\.17\.1/)
  assert.doesNotMatch(outputOn(`${least}.0`), /warning/)
})
