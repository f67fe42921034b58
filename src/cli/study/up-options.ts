/** Checks the command line of `study up`, and derives that of its runs. A mistake must show now, and not in each run. */

import { existsSync, realpathSync, statSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import { resolve } from 'node:path'
import type { NetworkFlags } from '../../daemon/launch/network-options.ts'
import { requireBudget, requireEpsilon } from '../../daemon/start/privacy-choices.ts'
import { maxThreads } from '../../gar/threads/aggregator.ts'
import { readJoinAddresses } from '../../peer/network/given-addresses.ts'
import { locateLedger } from '../../privacy/open-ledger.ts'
import { studyError } from '../../study/errors.ts'
import { findBypass } from '../../study/fidelity/trainer-command.ts'
import type { CodeListing } from '../../study/frozen-code.ts'
import type { SiteInputs } from '../../study/history.ts'
import { runPaths } from '../../study/study-directory.ts'
import type { Study } from '../../study/study-file.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { sha256, toHex } from '../../util/digest.ts'
import type { LogFormat } from '../../util/log.ts'
import { splitWords } from '../../util/split-words.ts'
import { applyDeviceFlags } from '../shared/devices.ts'

export interface StudyUpFlags extends Omit<NetworkFlags, 'upnp'> {
  readonly file: string
  readonly code: string
  readonly newCode?: boolean
  readonly trainer: string
  readonly trainerTimeout?: number
  readonly dataset?: string
  readonly data: string
  readonly join?: string
  readonly publishMetrics?: boolean
  readonly publishScores?: boolean
  readonly minCount?: number
  /** In gigabytes. */
  readonly disk?: number
  readonly budget?: number
  readonly epsilon?: number
  /** False with `--no-ledger`. */
  readonly ledger?: string | false
  readonly gpu?: number
  readonly threads?: number
  readonly stream?: boolean
  readonly outsideProof: boolean
  readonly log: LogFormat
}

const badOption = (option: string, value: unknown, allowed: string) =>
  commandError({ code: 'COMMAND_BAD_OPTION', option, value: value?.toString(), allowed })

/** @throws COMMAND_BAD_OPTION, SWARM_BAD_VALUE */
export function checkStudyFlags(flags: StudyUpFlags, study: Study): void {
  const { code, dataset, data, threads = 1 } = flags
  if (!existsSync(code) || !statSync(code).isDirectory())
    throw badOption('--code', code, 'the folder with your script')
  if (realpathSync(code) === realpathSync(data))
    throw badOption('--code', code, 'another folder than that of --data')
  if (dataset !== undefined && !existsSync(dataset))
    throw badOption('--dataset', dataset, 'an existing file or directory')
  if (threads < 1 || threads > maxThreads) throw badOption('--threads', threads, `from 1 to ${maxThreads}`)
  // Only the check of --gpu matters here. Each run sets the variables for itself.
  applyDeviceFlags({ ...flags, backend: 'auto' }, { ...process.env })
  checkPrivacyFlags(flags, study)
}

function checkPrivacyFlags(flags: StudyUpFlags, { settings }: Study): void {
  const { budget, epsilon, ledger, dataset, publishMetrics, publishScores } = flags
  if (settings.privacy === undefined) {
    for (const [name, value] of Object.entries({ budget, epsilon, ledger }))
      if (value !== undefined && value !== false)
        throw badOption(`--${name}`, value, 'absent, because the study is not private')
    return
  }
  if (ledger === false) throw badOption('--no-ledger', 'set', 'absent in a private study')
  // Otherwise the first run would fix the budget at its own epsilon, which the founder chooses.
  if (budget === undefined)
    throw badOption(
      '--budget',
      budget,
      'your privacy budget: the total epsilon for all runs of this private study',
    )
  requireBudget(budget)
  requireEpsilon(epsilon)
  if (dataset === undefined && ledger === undefined)
    throw badOption(
      '--dataset',
      dataset,
      'given in a private study, so that all runs find one ledger; or pass --ledger',
    )
  if (publishMetrics)
    throw badOption('--publish-metrics', 'set', 'absent in a private study: metrics have no noise')
  if (publishScores)
    throw badOption('--publish-scores', 'set', 'absent in a private study: scores have no noise')
}

/** @throws STUDY_UNFROZEN_CODE */
export function checkTrainerCommand(
  { trainer, data }: Pick<StudyUpFlags, 'trainer' | 'data'>,
  listing: CodeListing,
): void {
  const bypass = findBypass(trainer, listing, runPaths(realpathSync(data), 1).work)
  if (bypass !== undefined) throw studyError({ code: 'STUDY_UNFROZEN_CODE', ...bypass })
}

/** Finds now what would make this site refuse every run. @throws PRIVACY_BUDGET_FIXED, PRIVACY_LEDGER_* */
export async function checkLedger({ dataset, ledger: chosen, budget }: StudyUpFlags): Promise<void> {
  if (budget === undefined) return
  const { ledger } = await locateLedger({
    dataset: dataset && (await realpath(dataset)),
    chosen: chosen || undefined,
    remembered: undefined,
  })
  ledger?.budgetFor(budget, budget)
}

/** @throws COMMAND_BAD_OPTION */
export function checkFounderFlags({ join, listen }: StudyUpFlags): void {
  if (join !== undefined) throw badOption('--join', join, "absent, because this site has the founder's key")
  if (listen.length > 0 && !listen.some((address) => /\/tcp\/0+(?:\/|$)/.test(address))) return
  const allowed =
    'an address with a fixed port, such as /ip4/0.0.0.0/tcp/4001, at which the sites find the founder'
  throw badOption('--listen', listen.join(', ') || undefined, allowed)
}

/** Returns the addresses of `--join`, each with the founder's id. @throws COMMAND_BAD_OPTION, PEER_BAD_ADDRESS */
export function founderAddress(
  { join }: StudyUpFlags,
  { terms: { founder } }: Study,
  warn: (warning: CodedError) => void = () => {},
): string {
  if (join === undefined)
    throw badOption('--join', join, "the founder's address, such as /dns4/example.org/tcp/4001")
  const { addresses, warnings } = readJoinAddresses(splitWords(join), founder)
  for (const warning of warnings) warn(warning)
  if (addresses.every((one) => one.endsWith(`/p2p/${founder}`))) return addresses.join()
  throw badOption('--join', join, `an address of the study's founder, ${founder}`)
}

/** Returns the options of `medoid up` for every run. Paths become absolute, because each run has its own folder. */
export function optionsOfRuns(flags: StudyUpFlags): string[] {
  const values = {
    '--trainer': flags.trainer,
    '--trainer-timeout': flags.trainerTimeout,
    '--dataset': flags.dataset && resolve(flags.dataset),
    '--listen': flags.listen,
    '--announce': flags.announce,
    '--certificate': flags.certificate && resolve(flags.certificate),
    '--min-count': flags.minCount,
    '--budget': flags.budget,
    '--epsilon': flags.epsilon,
    '--ledger': flags.ledger ? resolve(flags.ledger) : undefined,
    '--gpu': flags.gpu,
    '--threads': flags.threads,
  }
  const switches = {
    '--no-ledger': flags.ledger === false,
    '--dial-only': flags.dialOnly,
    '--stream': flags.stream,
    '--no-stream': flags.stream === false,
    '--publish-metrics': flags.publishMetrics,
    '--publish-scores': flags.publishScores,
    '--outside-proof': flags.outsideProof,
  }
  return [
    ...Object.entries(values).flatMap(([name, given = []]) =>
      [given].flat().flatMap((value) => [name, `${value}`]),
    ),
    ...Object.entries(switches).flatMap(([name, isSet]) => (isSet ? name : [])),
  ]
}

/** Never reads the data, so a change tells other sites nothing about them. A command may hold a secret, hence digests. */
export async function digestInputs(given: StudyUpFlags): Promise<SiteInputs> {
  const path = given.dataset === undefined ? '' : await realpath(given.dataset)
  return { dataset: toHex(sha256(path)), trainer: toHex(sha256(given.trainer)) }
}
