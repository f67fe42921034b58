/** `medoid audit`: three tests that can refute the epsilon of a private swarm, but never prove it. */
import { founderLearnerOptions } from '../../daemon/learner/try-model.ts'
import { requireEpsilon } from '../../daemon/start/privacy-choices.ts'
import { testCanaries } from '../../lab/audit/canaries.ts'
import { testRandomness } from '../../lab/audit/randomness.ts'
import { testSensitivity } from '../../lab/audit/sensitivity.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import { calibrateNoise } from '../../privacy/accountant.ts'
import { privacyError } from '../../privacy/errors.ts'
import { privacyTarget } from '../../settings/swarm-file/private-swarm.ts'
import { readSwarmFile } from '../../settings/swarm-file/swarm-file.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'
import type { CommandContext } from '../shared/declaration.ts'

export interface AuditFlags {
  readonly swarm: string
  readonly dataset?: string
  readonly epsilon?: number
  readonly backend: BackendChoice
  readonly json: boolean
}

/** @throws PRIVACY_AUDIT_FAILED after printing; PRIVACY_*, SWARM_*, MODEL_*, DATA_*, DAEMON_NO_DATASET */
export async function audit(
  { swarm: file, dataset, backend, json, ...flags }: AuditFlags,
  { print, signal }: Pick<CommandContext, 'print' | 'signal'>,
): Promise<void> {
  requireEpsilon(flags.epsilon)
  const swarm = await readSwarmFile(file)
  const { settings, protocol } = swarm
  const target = privacyTarget(swarm, flags.epsilon)
  const refuse = (reason: string) => privacyError({ code: 'PRIVACY_NOT_AUDITABLE', reason })
  if (target === undefined || settings.privacy === undefined)
    throw refuse('it has no privacy section, so its updates have no noise')
  if (typeof settings.model === 'number') throw refuse('a script or your own learner computes its gradients')
  const { epsilon, delta, sampling, steps } = target
  const privacy = { ...calibrateNoise(target), sampling, clip: settings.privacy.clip, heldOutKey: 'audit' }
  const show = <T extends { readonly passed: boolean; readonly finding: string }>(
    name: string,
    result: T,
  ) => {
    if (!json) print(`${name.padEnd(12)} ${result.passed ? 'passed' : 'FAILED'}: ${result.finding}`)
    return result
  }
  await using folder = await makeTemporaryDirectory('medoid-audit-')
  const learner = {
    ...(await founderLearnerOptions(swarm, { directory: folder.path, dataset, backend, signal })),
    privacy,
  }
  if (!json)
    print(
      `claim        epsilon ${epsilon}, delta ${delta}: ${steps} steps with noise ${privacy.noise.toPrecision(3)}`,
    )
  const { momentum } = settings.training
  const tests = {
    canaries: show('canaries', await testCanaries({ target, privacy, protocol, momentum, signal })),
    sensitivity: show('sensitivity', await testSensitivity(learner, signal)),
    randomness: show('randomness', await testRandomness(learner, signal)),
  }
  const failed = Object.entries(tests).flatMap(([name, { passed }]) => (passed ? [] : [name]))
  if (json) print(JSON.stringify({ epsilon, delta, steps, noise: privacy.noise, tests }))
  if (failed.length > 0) throw privacyError({ code: 'PRIVACY_AUDIT_FAILED', failed })
  if (!json) print('result       the claim is not refuted. An audit cannot prove it')
}
