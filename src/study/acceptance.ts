/** Decides whether a run is within the study that this site has accepted. It trusts nothing that the founder sends. */

import type { SwarmDocument } from '../peer/membership/swarm-document.ts'
import { withTrainerDefaults } from '../protocols/protocol-table.ts'
import { replaceAutoOptimiser } from '../settings/defences.ts'
import { isOutline } from '../settings/swarm-file/outline.ts'
import type { ResolvedSwarm } from '../settings/swarm-file/resolve-swarm.ts'
import { parseSwarmDescription } from '../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../settings/swarm-file/swarm-schema.ts'
import { firstDifference } from './difference.ts'
import { hasEnded, type StudyRequest, type StudyRun } from './history.ts'
import { outsideStudy, type ProposedRun, quoteValue, swarmOfRun } from './run-settings.ts'
import type { Study } from './study-file.ts'

export interface RunOffer extends ProposedRun {
  /**
   * The settings that the founder has signed. They exist only once its script has started. So a site decides twice:
   * about the request alone, and again with the document before it starts its own script.
   */
  readonly document?: Pick<SwarmDocument, 'description' | 'founder'> | undefined
}

export interface SitePast {
  readonly runs: readonly Pick<StudyRun, 'number' | 'state' | 'hasRoster'>[]
  /** In milliseconds since 1970. */
  readonly now: number
}

/**
 * Returns the swarm of an acceptable run. It reads nothing but its arguments.
 *
 * @throws STUDY_OUTSIDE, which names the setting; SWARM_* for invalid settings
 */
export function acceptRun(study: Study, offer: RunOffer, past: SitePast): ResolvedSwarm {
  checkLimits(study, offer.number, past)
  const swarm = swarmOfRun(study, offer)
  const { document, request } = offer
  if (document === undefined) return swarm

  if (document.founder !== study.terms.founder)
    throw outsideStudy('the founder', document.founder, `only ${study.terms.founder}`)
  const signed = parseSwarmDescription(document.description).settings
  // Any other model is a graph from the founder, which medoid would execute.
  if (typeof signed.model !== 'number') throw outsideStudy('model', signed.model, "only a script's model")
  const difference = firstDifference(withScriptModel(swarm.settings, signed, request), signed)
  if (difference !== undefined)
    throw outsideStudy(difference.path, difference.theirs, `only ${quoteValue(difference.ours)} in this run`)
  return swarm
}

const dayOf = (time: number): string => new Date(time).toISOString().slice(0, 'YYYY-MM-DD'.length)

export function hasExpired({ until }: Study['terms'], now: number): boolean {
  return until !== undefined && dayOf(now) > until
}

function checkLimits({ terms }: Study, number: number, { runs, now }: SitePast): void {
  const used = runs.filter((run) => run.hasRoster)
  const isReplay = runs.some((run) => run.number === number && hasEnded(run.state))
  if (isReplay || used.some((run) => run.number >= number))
    throw outsideStudy('studyRun.number', number, 'each number only once, in rising order')
  if (used.length >= terms.runs)
    throw outsideStudy('the number of runs', used.length + 1, `at most ${terms.runs} (study.runs)`)
  if (hasExpired(terms, now))
    throw outsideStudy('the date', dayOf(now), `no start after ${terms.until} (study.until)`)
}

/**
 * Completes the expected settings with those that the founder's `up` reads from its script. This site's `up` compares
 * them with its own script. A value that the study file pins stays as it is.
 */
function withScriptModel(
  own: SwarmSettings,
  signed: SwarmSettings,
  { from, leftOut }: StudyRequest,
): SwarmSettings {
  const { protocol } = own.agreement
  const { scriptModel } = signed
  const allowsTables = own.lookupTables !== undefined && own.lookupTables !== 'none'
  // `facts` would replace the sites' common statistics, which only an earlier model may bring along.
  const modelFile = from === undefined ? { ...signed.modelFile, facts: undefined } : signed.modelFile
  // The founder of a Flower app signs `none` for `auto`.
  const agreement =
    signed.agreement.serverOptimiser === 'none' ? replaceAutoOptimiser(own.agreement, 'none') : own.agreement
  return {
    ...own,
    agreement: { ...agreement, protocol: own.privacy ? protocol : withTrainerDefaults(protocol) },
    model: typeof own.model === 'number' && !isOutline(signed) ? own.model : signed.model,
    firstModel: own.firstModel === 'any' ? signed.firstModel : own.firstModel,
    // In a fold, every site builds the first model itself, so that it cannot stem from the left-out site's data.
    modelFile: leftOut === undefined ? modelFile : own.modelFile,
    scriptModel: allowsTables ? scriptModel : scriptModel && { ...scriptModel, wishedTables: undefined },
    lookupTables: allowsTables ? signed.lookupTables : undefined,
    weights: from === undefined ? 'none' : 'model.safetensors',
  }
}
