/** Chooses the state directory of a founder with a script that is started without `--data`. */

import { turnTf32Off } from '../../model/engines/tf32.ts'
import {
  asStatisticsRequest,
  digestOfColumns,
  StatisticsRequest,
} from '../../model/trainer/feature-statistics.ts'
import { startTrainer, type Trainer } from '../../model/trainer/trainer.ts'
import { hasPlaceholderModel, isOutline } from '../../settings/swarm-file/outline.ts'
import { type ResolvedSwarm, withScriptDefaults } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { scriptFacts, withTemporaryScript } from '../learner/script-facts.ts'
import { readScriptModel } from '../learner/script-model.ts'
import { hasStoredStatistics, statisticsPath } from '../learner/script-statistics.ts'
import { EarlyAnnouncement } from '../run/announce-early.ts'
import { withStoredDefaults } from '../state/stored-defaults.ts'
import { type ChoiceOptions, chooseStateDirectory, readFoundedRuns } from './choose-state-directory.ts'
import { awaitsScript, foundingModel } from './founding-model.ts'
import {
  asStoredRun,
  isPlainSwarm,
  isRunOf,
  storedSettings,
  type TrainerFlags,
  withModelOf,
} from './up-trainer.ts'

type DirectoryOptions = Omit<TrainerFlags, 'data' | 'onStart'> & ChoiceOptions

/** A stored run of the given swarm file. */
interface Candidate {
  readonly data: string
  readonly stored: SwarmSettings
  /** The swarm file, with the run's defaults. */
  readonly given: ResolvedSwarm
  /** The swarm file, completed with the run's model. */
  readonly swarm: ResolvedSwarm
}

/**
 * Returns the directory of the run that has this swarm file and this script's model, or else a free one. Only the
 * script knows its model. So if a stored run may fit, the script first starts in a copy of the project, where it cannot
 * touch the files of another run.
 */
export async function chooseDirectory(ofFile: ResolvedSwarm, options: DirectoryOptions): Promise<string> {
  const given = withScriptDefaults(ofFile)
  const candidates = await findCandidates(given)
  const find = () => findRunOfScript(candidates, options)
  const run = options.isPeek ? await find() : await whileAnnouncing(candidates, options, find)

  if (run !== undefined) return chooseStateDirectory({ kind: 'found', swarm: run.swarm }, options)
  return chooseStateDirectory({ kind: 'found', swarm: given }, { ...options, belongs: () => false })
}

async function findCandidates(ofFile: ResolvedSwarm): Promise<Candidate[]> {
  const candidates = []
  for (const { data, membership } of await readFoundedRuns()) {
    const stored = storedSettings(membership)
    if (stored === undefined) continue
    const given = await withStoredDefaults(data, ofFile)
    const swarm = asStoredRun(given, stored)
    if (swarm !== undefined) candidates.push({ data, stored, given, swarm })
  }
  return candidates
}

/** Lets the members of all unfinished runs wait during `find`. Those of the run that it returns go on waiting. */
async function whileAnnouncing(
  candidates: readonly Candidate[],
  { log, signal = new AbortController().signal }: DirectoryOptions,
  find: () => Promise<Candidate | undefined>,
): Promise<Candidate | undefined> {
  const announcements = new Map<string, EarlyAnnouncement>()
  const cleanup = new Cleanup()
  try {
    for (const { data, swarm } of candidates) {
      const announcement = new EarlyAnnouncement({ data, origin: { kind: 'found', swarm }, log, signal })
      announcements.set(data, announcement)
      cleanup.add(() => announcement.withdraw())
      await announcement.begin()
    }

    const run = await find()
    // Withdrawals can take a second each, so the handover comes last.
    for (const [data, announcement] of announcements) if (data !== run?.data) await announcement.withdraw()
    if (run !== undefined) await announcements.get(run.data)?.handOver()
    return run
  } finally {
    await cleanup.run()
  }
}

async function findRunOfScript(
  candidates: readonly Candidate[],
  { command, timeoutMs, log, signal, name = 'probe', dataset }: DirectoryOptions,
): Promise<Candidate | undefined> {
  const settings = candidates[0]?.given.settings
  if (settings === undefined) return undefined
  const runs = candidates.map(({ stored }) => stored)
  for (const isPlain of new Set(runs.map(isPlainSwarm))) {
    if (settings.privacy !== undefined) await turnTf32Off()
    log.info(
      'the trainer starts once to show its model, and which stored run it belongs to; --data skips this',
    )

    const facts = scriptFacts({ settings, runs }, { member: 1, name, dataset }, 'probe')
    const probe = (statistics?: string) =>
      withTemporaryScript(
        facts,
        { command, print: log.info, signal },
        (place) => startTrainer({ ...place, timeoutMs, log, signal, isPlain, statistics }),
        (trainer) => trainer,
      )

    const script = await probe().catch(asStatisticsRequest)
    const run =
      script instanceof StatisticsRequest
        ? await matchRequest(script, candidates, probe)
        : await matchScript(script, candidates)
    if (run !== undefined) return run
  }
  return undefined
}

/** A script that asks for common statistics shows its model with those of each run that has its columns. */
async function matchRequest(
  { ownStatistics }: StatisticsRequest,
  candidates: readonly Candidate[],
  probe: (statistics: string) => Promise<Trainer>,
): Promise<Candidate | undefined> {
  for (const candidate of candidates) {
    const { data, stored } = candidate
    if (stored.scriptModel?.statistics !== digestOfColumns(ownStatistics)) continue
    if (isOutline(stored) || !(await hasStoredStatistics(data, stored))) return candidate

    const script = await probe(statisticsPath(data))
    // The first model of such a run is not that of a start with statistics.
    const fits = hasPlaceholderModel(stored)
      ? await readScriptModel(data, script, stored.firstModel)
      : await matchScript(script, [candidate])
    if (fits) return candidate
  }
  return undefined
}

async function matchScript(
  script: Trainer,
  candidates: readonly Candidate[],
): Promise<Candidate | undefined> {
  // A run with this very model comes first.
  for (const isExact of [true, false])
    for (const { data, stored, given } of candidates) {
      const mayFit = isExact
        ? given.settings.weights !== 'none' || script.firstModel === stored.firstModel
        : await awaitsScript(data, stored, script)
      if (!mayFit) continue

      const swarm = withModelOf(await foundingModel(script, given, { stored }), given)
      if (isRunOf(swarm, stored)) return { data, stored, given, swarm }
    }
  return undefined
}
