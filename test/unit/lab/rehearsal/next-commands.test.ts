import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nextAfterRehearsal } from '../../../../src/lab/rehearsal/next-commands.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'

function nextOf(settings: readonly string[], hasOverrides = false): string {
  const rehearsal = {
    ...({ kind: 'rehearsal', backend: 'auto', page: false, keep: false } as const),
    ...{ swarm: newSwarm(settings), attacks: [], datasets: ['a b.csv', 'c.csv'], minCount: 3 },
  }
  return nextAfterRehearsal(rehearsal, 's.yaml', hasOverrides).join('\n')
}

test("the next command starts the real swarm with the founder's options", () => {
  assert.match(
    nextOf([]),
    /start the real swarm.*:\n.* up --swarm s\.yaml .*--dataset 'a b\.csv' --min-count 3$/,
  )
  assert.match(nextOf([], true), /once the file has the values of --set/)
  assert.equal(nextOf([]).includes('--data DIRECTORY'), nextOf([]).includes('put the --data of init'))
})

test('the next command never spends a privacy budget', () => {
  assert.match(nextOf(['privacy.epsilon=3']), /medoid check s\.yaml$/)
})
