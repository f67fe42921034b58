/** `medoid study up`: accepts a study, and supervises this site's runs until it is stopped. */

import { resolve } from 'node:path'
import { type NetworkSettings, readNetwork } from '../../daemon/launch/network-options.ts'
import { findPackageTools } from '../../daemon/project/package-tools.ts'
import { findExposure } from '../../daemon/state/exposed-secret.ts'
import { ignoreStateSecrets } from '../../daemon/state/ignore-files.ts'
import { keyPath } from '../../daemon/state/key-place.ts'
import { rehearsedDatasets } from '../../lab/rehearsal/local-study.ts'
import { createHost } from '../../peer/host/host.ts'
import { withUsableAddresses } from '../../peer/network/given-addresses.ts'
import { formatAddresses } from '../../peer/network/invitation.ts'
import { openFounderChannel, servePolls } from '../../peer/services/study-channel.ts'
import { ledgerDirectory } from '../../privacy/bookmarks.ts'
import { acceptStudy, readSiteKey, withAcceptedDefaults } from '../../study/accept-study.ts'
import { checkFeasible, expiryWarnings, idleStudyWarnings } from '../../study/feasibility.ts'
import { StudyFounder } from '../../study/founder.ts'
import { listCode } from '../../study/frozen-code.ts'
import { readStudyRuns } from '../../study/history.ts'
import { StudyMember } from '../../study/member.ts'
import { siteNumber } from '../../study/membership/changed-study.ts'
import { withStoredChanges } from '../../study/membership/vote-files.ts'
import { patientStopMs, runProcessStarter, type StartRunProcess } from '../../study/run-process.ts'
import { describeVaried } from '../../study/run-settings.ts'
import { variablesOfRun } from '../../study/shared-files.ts'
import { type SiteOptions, StudySite } from '../../study/site.ts'
import { lockStudy } from '../../study/study-directory.ts'
import { readStudyFile, siteName, siteNames } from '../../study/study-file.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { formatBytes } from '../../util/format.ts'
import { logLineOf } from '../../util/log.ts'
import { LossyOutput, Screen } from '../../util/terminal/terminal.ts'
import { openPeerOutput } from '../shared/peer-output.ts'
import {
  checkFounderFlags,
  checkLedger,
  checkStudyFlags,
  checkTrainerCommand,
  digestInputs,
  founderAddress,
  optionsOfRuns,
  type StudyUpFlags,
} from './up-options.ts'

/** How long a stopped supervisor may take: a little longer than the process of its run. */
export const studyGraceMs = patientStopMs + 10_000

const tickMs = 500
const gigabyte = 1e9

type Print = (line: string) => void

/** Never resolves. @throws the reason of `signal`; STUDY_*, SWARM_*, COMMAND_*, PEER_* */
export async function studyUp(flags: StudyUpFlags, print: Print, signal: AbortSignal): Promise<void> {
  const study = await withAcceptedDefaults(flags.data, await readStudyFile(flags.file))
  const mayBeNew = flags.join !== undefined
  const identity = await readSiteKey(flags.data, study, mayBeNew)
  const warnings = [...checkFeasible(study, flags.outsideProof), ...idleStudyWarnings(study)]
  checkStudyFlags(flags, study)
  await checkLedger(flags)
  const isFounder = identity.peer === study.terms.founder
  if (isFounder) checkFounderFlags(flags)
  const warn = (warning: CodedError) => void warnings.push(warning)
  const address = isFounder ? undefined : founderAddress(flags, study, warn)
  const network = withUsableAddresses(await readNetwork(flags), warn)

  const data = resolve(flags.data)
  using _lock = await lockStudy(data, 'lock')
  const screen = new Screen(new LossyOutput(process.stdout))
  const output = openPeerOutput({ json: false, logLevel: 'info', log: flags.log }, screen, process.stderr)
  const maxDiskBytes = (flags.disk ?? study.terms.diskGB) * gigabyte
  const common = { data, study, identity, maxDiskBytes, outsideProof: flags.outsideProof, log: output.log }
  const ownDataset = flags.dataset === undefined ? [] : [flags.dataset]
  const listing = await listCode(flags.code, [...ownDataset, ...rehearsedDatasets()])
  checkTrainerCommand(flags, listing)
  const code = await acceptStudy({ ...common, listing, isNewCode: flags.newCode === true })
  ignoreStateSecrets(data)
  output.keepIn(data)
  const exposure = await findExposure(keyPath(data))
  for (const warning of warnings.concat(exposure ?? [])) output.log.warn(...logLineOf(warning))

  const environment = {
    ...process.env,
    MEDOID_STUDY: study.id,
    // A relative path would give each run a ledger, and so a budget, of its own.
    MEDOID_LEDGERS: resolve(ledgerDirectory()),
  }
  const tools = await findPackageTools(listing.root, flags.trainer ?? '')
  const startProcess: StartRunProcess = (launch) => {
    // The order of admission differs from run to run. A new site learns its number only with the vote.
    const MEDOID_MEMBER = `${siteNumber(site.options.study, identity.peer)}`
    const ofRun = variablesOfRun(tools, launch.paths.work)
    return runProcessStarter(optionsOfRuns(flags), { MEDOID_MEMBER, ...environment, ...ofRun })(launch)
  }
  const inputs = await digestInputs(flags)
  const site = new StudySite(
    {
      ...common,
      study: await withStoredChanges(data, study),
      code,
      dataset: flags.dataset,
      inputs,
      isPublishing: flags.publishMetrics,
      startProcess,
      tickMs,
      signal,
    },
    await readStudyRuns(data),
  )
  for (const line of describeAcceptance(site.options)) print(line)
  for (const warning of expiryWarnings(study)) output.log.warn(warning)
  try {
    await (address === undefined
      ? superviseFounder(site, network, print)
      : superviseMember(site, network, address))
  } finally {
    await site.save()
  }
}

async function superviseFounder(site: StudySite, network: NetworkSettings, print: Print): Promise<void> {
  let hasPrinted = false
  const founder = new StudyFounder(site, async (answer) => {
    const host = await createHost({ ...network, key: site.options.identity.key })
    await servePolls(host, answer)
    if (!hasPrinted) print(`join    --join ${formatAddresses([host.addresses()])}`)
    hasPrinted = true
    return host
  })
  await founder.supervise()
}

async function superviseMember(site: StudySite, network: NetworkSettings, address: string): Promise<void> {
  // Only runs listen here, so try the port now. The process of an interrupted run may still hold it.
  if (site.book.runs.every(({ state }) => state !== 'running')) {
    const trial = await createHost({ ...network, key: site.options.identity.key })
    await trial.close()
  }
  await using channel = await openFounderChannel(address, site.options.identity, site.options.signal)
  await new StudyMember(site, channel, address).supervise()
}

/** Shows the operator what this site has agreed to. */
function describeAcceptance({ study, identity, code, maxDiskBytes }: SiteOptions): string[] {
  const { founder, runs, hoursPerRun, until, vary, leaveOneOut, evaluations } = study.terms
  const end = until === undefined ? 'with no last day' : `until ${until}`
  return [
    `study   ${study.settings.name} ${study.id}`,
    `sites   ${siteNames(study, study.sites)}`,
    `site    ${siteName(study, identity.peer)}; the founder is ${siteName(study, founder)}`,
    `limits  ${runs} runs of up to ${hoursPerRun} hours each, ${end}; ${formatBytes(maxDiskBytes)} of disk`,
    ...Object.entries(vary).map(
      ([path, choices]) => `vary    ${path}: ${describeVaried(study, path, choices)}`,
    ),
    ...(leaveOneOut ? [`folds   one site may be left out, with f = ${leaveOneOut.f}`] : []),
    ...(evaluations ? ["tests   a run may only evaluate an earlier run's model on this site's data"] : []),
    `code    ${code}`,
  ]
}
