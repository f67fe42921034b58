/** Under the asynchronous policies, forged vectors must be among the first n - f. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownAttack } from '../../../src/attack/own-attack.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { checkScenario } from '../../../src/lab/scenarios/scenario.ts'

const steps = 3

/** With equal latencies, an attacker that waits for the honest vectors is the last to send. */
function run(protocol: string, policy: string, attack: unknown) {
  const [arm] = checkScenario({
    defaults: 'plain',
    name: 'first',
    n: policy === 'quorum' ? 11 : 7,
    f: 2,
    attack,
    task: { data: 'quadratic', dimension: 4 },
    training: { steps },
    agreement: { protocol, rule: 'trmean' },
    synchrony: { policy },
    network: { latency: 'constant' },
  }).arms
  return runArm(arm?.settings ?? assert.fail())
}

for (const [protocol, policy] of [
  ['learn', 'quorum'],
  ['learn', 'reliable'],
  ['local-steps', 'quorum'],
] as const)
  for (const attack of ['ipm', 'reverse'])
    test(`under ${protocol} and ${policy}, ${attack} sees all honest vectors and still reaches the rule`, async () => {
      const { attackers } = await run(protocol, policy, attack)

      const honestSeen = steps * (policy === 'quorum' ? 9 : 5)
      assert.deepEqual(
        attackers?.map((one) => [one.reachedRule, one.honestSeen, one.warnings]),
        new Array(2).fill([steps, honestSeen, []]),
      )
    })

test('an attack that sets its own timing is told that it came too late', async () => {
  const { attackers: [attacker] = [] } = await run('learn', 'quorum', 'ipm:rush=500')

  assert.equal(attacker?.reachedRule, 0)
  assert.match(attacker.warnings.join(), /ATTACK_LATE: .* did not reach the rule in/)
})

test('members wait only once for an attacker whose broadcast never completes', async () => {
  const attack = ownAttack('invalid', ({ own }) => own.map(() => Number.NaN))
  const { outcome, virtualMs, attackers } = await run('learn', 'reliable', attack)

  assert.deepEqual([outcome, Math.floor(virtualMs / 60_000), attackers?.[0]?.reachedRule], ['done', 1, 0])
})
