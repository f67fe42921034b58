/** `medoid rehearse`: runs the swarm of a swarm file on this machine, with the user's own data or script. */

import { existsSync } from 'node:fs'
import { mkdir, readdir, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { checkPersonalise, readMetricOption } from '../../daemon/launch/origin-options.ts'
import { requireScript } from '../../daemon/launch/up-trainer.ts'
import { idleValueLines, unassignedAttackLines } from '../../lab/rehearsal/idle-values.ts'
import { type AttackFlags, attacksOfMembers } from '../../lab/rehearsal/members.ts'
import { nextAfterRehearsal } from '../../lab/rehearsal/next-commands.ts'
import type { RehearsalReport } from '../../lab/rehearsal/report.ts'
import {
  type Rehearsal,
  type RehearsalContext,
  type RehearsalFlags,
  runRehearsal,
} from '../../lab/rehearsal/run-rehearsal.ts'
import { checkStressOptions, refuseStressOptions, type StressFlags } from '../../lab/stress/options.ts'
import { reportName } from '../../lab/stress/report.ts'
import { stress } from '../../lab/stress/stress.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { stateRoot } from '../../settings/choices.ts'
import { applyAssignments } from '../../settings/init/assignments.ts'
import { readOwnRule } from '../../settings/init/own-rule-file.ts'
import { checkNewSwarm } from '../../settings/swarm-file/mda-on-models.ts'
import {
  type ResolvedSwarm,
  withOwnRule,
  withScriptDefaults,
} from '../../settings/swarm-file/resolve-swarm.ts'
import { readSwarmFile } from '../../settings/swarm-file/swarm-file.ts'
import { commandError } from '../../util/command-errors.ts'

export interface RehearseFlags
  extends RehearsalFlags,
    AttackFlags,
    StressFlags,
    Pick<
      Rehearsal,
      | 'trainer'
      | 'trainerTimeout'
      | 'minCount'
      | 'outsideProof'
      | 'threads'
      | 'baseline'
      | 'own'
      | 'personalise'
    > {
  /** The swarm file. */
  readonly swarm: string
  /** Settings that override those of the file, such as `config.lr=0.1`. */
  readonly set?: readonly string[]
  /** The data of each member, the founder's first. */
  readonly dataset: readonly string[]
  /** The file with the user's own rule for gradients. */
  readonly rule?: string
  /** A new or empty directory for the trained models. @default a new one in `.medoid/rehearsal` */
  readonly out?: string
}

/**
 * @throws SWARM_*, COMMAND_DATASET_COUNT, COMMAND_BAD_OPTION, and the errors of `runRehearsal`
 * @throws the error of a member whose training diverged, after the result is printed and the report is written
 */
export async function rehearse(flags: RehearseFlags, context: RehearsalContext): Promise<RehearsalReport> {
  refuseStressOptions(flags)
  const rehearsal = await prepare(flags, context)
  const out = await makeOutDirectory(flags.out)
  try {
    const report = await runRehearsal({ ...rehearsal, out }, context)
    if (report.failure) throw new Error(report.failure.message)
    // Settings under which the model got worse are no advice for a real swarm.
    const warnings = report.peers.flatMap((peer) => (peer.honest ? peer.warnings : []))
    if (warnings.some(({ code }) => code === 'FINDING_WORSE')) return report
    const hasOverrides = (flags.set ?? []).length > 0
    for (const line of nextAfterRehearsal(rehearsal, flags.swarm, hasOverrides)) context.screen.print(line)
    return report
  } finally {
    // This removes the directory only if no model was saved in it.
    if (flags.out === undefined) await rmdir(out).catch(() => {})
  }
}

/** `medoid rehearse --stress`. It resumes the test that `flags.out` holds, if there is one. */
export async function rehearseStress(flags: RehearseFlags, context: RehearsalContext): Promise<void> {
  const rehearsal = { ...(await prepare(flags, context)), baseline: false, metric: undefined, page: false }
  await checkStressOptions(rehearsal, flags)
  const { out: given } = flags
  const isResumed = given !== undefined && existsSync(join(given, reportName))
  await stress({ ...rehearsal, out: isResumed ? given : await makeOutDirectory(given) }, flags, context)
}

async function prepare(flags: RehearseFlags, context: RehearsalContext): Promise<Rehearsal> {
  const { rule: ruleFile, dataset: datasets } = flags
  checkPersonalise(flags)
  readMetricOption(flags)
  if (flags.threads === 0)
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--threads', value: '0', allowed: 'at least 1' })
  const ownRule = ruleFile === undefined ? undefined : await readOwnRule(ruleFile)
  const override = (written: object) => applyAssignments(flags.set ?? [], written)
  const ofFile = await readSwarmFile(flags.swarm, override)
  const swarm = withOwnRule(flags.trainer === undefined ? ofFile : withScriptDefaults(ofFile), ownRule)
  checkNewSwarm(swarm)
  requireScript(swarm, flags.trainer)
  checkDatasets(swarm, flags)
  const { n, f } = swarm.settings
  const attacks = flags.stress ? [] : attacksOfMembers(flags, n)
  const idle = flags.stress ? await idleValueLines(swarm, flags) : unassignedAttackLines(flags)
  for (const line of idle) context.screen.print(line)
  if (attacks.length > f)
    context.screen.print(
      `warning: the swarm is set to withstand f = ${f} attackers, and has ${attacks.length}. It may learn nothing, or wait for ever.`,
    )
  if (swarm.settings.privacy !== undefined)
    context.screen.print(
      'note: a rehearsal is not charged to the privacy budget. Keep its models and figures on this machine, and remember that settings tuned on real records reveal something about them.',
    )
  return { ...flags, kind: 'rehearsal', swarm, datasets, attacks, ruleFile }
}

function checkDatasets({ settings, roles }: ResolvedSwarm, { dataset, trainer }: RehearseFlags): void {
  const members = memberCount(roles)
  const isOptional = trainer !== undefined || settings.task.data === 'mnist'
  if (dataset.length !== members && !(isOptional && dataset.length === 0))
    throw commandError({
      code: 'COMMAND_DATASET_COUNT',
      given: dataset.length,
      members,
      servers: roles.servers.length,
    })
  // A script may create or download its data.
  const missing = dataset.find((path) => trainer === undefined && path !== 'mnist' && !existsSync(path))
  if (missing !== undefined)
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--dataset',
      value: missing,
      allowed: 'an existing file or directory',
    })
}

/**
 * Creates the directory for the trained models. It must hold no files, so that no model of the user is replaced.
 *
 * @throws COMMAND_BAD_OPTION, COMMAND_NOT_WRITTEN
 */
export async function makeOutDirectory(chosen: string | undefined): Promise<string> {
  for (let run = 1; ; run++) {
    const out = chosen ?? join(stateRoot, 'rehearsal', `run-${run}`)
    const created = await mkdir(out, { recursive: true, mode: 0o700 }).catch((cause: Error) => {
      throw commandError({ code: 'COMMAND_NOT_WRITTEN', file: out, reason: cause.message }, { cause })
    })
    if (created !== undefined) return out
    if (chosen === undefined) continue
    if ((await readdir(out)).length === 0) return out
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--out',
      value: out,
      allowed: 'a new or empty directory',
    })
  }
}
