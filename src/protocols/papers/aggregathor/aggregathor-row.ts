import type { AgreementPlan, Guarantee } from '../../../agreement/guard.ts'
import type { AgreementRule } from '../../../agreement/rule.ts'
import { proofsOf } from '../../../gar/pipeline.ts'
import { assessBounds, assessIfSynchronous, type SizeRequirement } from '../../../protocols/guard.ts'
import { protocolRow } from '../../../protocols/protocol.ts'
import { onlyPeerWithRole, roleOf } from '../../../protocols/roles.ts'
import { type CodedError, isCodedError } from '../../../util/coded-error.ts'
import { oneOf, onlyWith, type Parameter } from '../../../util/parameter.ts'
import { gradientWorker } from '../one-server.ts'
import { aggregathorServer } from './aggregathor-server.ts'
import { sendChunks } from './chunk-transport.ts'
import { chunkingOf, chunksPerGradient, describeAggregathor } from './chunks.ts'
import {
  dropsIncomplete,
  type FillPolicy,
  fillPolicies,
  isCoordinateWise,
  type LossyTransport,
} from './fill.ts'

/**
 * The size in bytes of the chunks into which a gradient is cut for lossy transport. The default fits into one Ethernet
 * frame, and the maximum into the largest datagram. The size must be a multiple of 8, so that chunks stay aligned.
 */
const chunkBytes: Parameter<number> = {
  default: '1200',
  allowed: 'a multiple of 8 from 8 to 65000',
  read: (text) => {
    const bytes = Number(text)
    return Number.isSafeInteger(bytes / 8) && bytes >= 8 && bytes <= 65_000 ? bytes : undefined
  },
}

export const aggregathorRow = protocolRow(
  'AggregaThor: a trusted server applies the rule to the gradients of workers. They may travel in chunks over a transport that loses some.',
  {
    lossy: oneOf('no', 'yes'),
    fill: onlyWith('lossy', ['yes'], oneOf(...fillPolicies)),
    chunk: onlyWith('lossy', ['yes'], chunkBytes),
  },
  ({ lossy: isLossy, fill, chunk }) => {
    const lossy: LossyTransport | undefined = isLossy === 'yes' ? { fill, chunkBytes: chunk } : undefined
    const chunkingFor = (dimension: number) => lossy && chunkingOf(dimension, lossy.chunkBytes)
    const messagesPerGradient = (dimension: number) => {
      const chunking = chunkingFor(dimension)
      return chunking === undefined ? 1 : chunksPerGradient(chunking)
    }
    return {
      trainer: 'worker',
      servers: ['server'],
      serverF: 0,
      resultRole: 'server',
      recovery: { kind: 'handover' },
      rules: ['rule'],
      data: 'own',
      forgesAtLearner: lossy !== undefined,
      isLossy: lossy !== undefined,
      assess: (plan) =>
        assessIfSynchronous(plan, (plan) =>
          assessAggregathor(plan, lossy && { fill, chunks: messagesPerGradient(plan.dimension) }),
        ),
      describe: ({ dimension }) => describeAggregathor(dimension, chunkingFor(dimension)),
      maxTraffic: ({ dimension }) => ({
        // The server may request the first chunk once more.
        messages: messagesPerGradient(dimension) + (lossy === undefined ? 0 : 1),
        bytes: 4 * dimension + (lossy?.chunkBytes ?? 0),
      }),
      cost: ({ n, dimension }) => ({
        messages: n + n * messagesPerGradient(dimension),
        bytes: 4 * dimension * n + 4 * dimension * n,
      }),
      run(mesh, learner, options) {
        const server = onlyPeerWithRole(mesh.members, 'server')
        if (roleOf(mesh.self, mesh.members, ['server', 'worker']) === 'server')
          return aggregathorServer(mesh, learner, { ...options, lossy })
        const chunking = chunkingFor(learner.dimension)
        if (chunking === undefined) return gradientWorker(mesh, learner, options)
        return gradientWorker(mesh, learner, {
          ...options,
          send: (step, gradient) => sendChunks(mesh, server, step, gradient, chunking),
        })
      },
    }
  },
)

const convergence =
  'the model almost surely comes near a point where the gradient vanishes, as its authors prove'

/** The text that the guard prints for a rule with weak or with strong resilience (`RuleProofs.resilience`). */
const guarantees = {
  weak: convergence,
  strong: `${convergence}, and an attacker's leeway in a coordinate falls with the square root of their number`,
}

interface LossyPlan {
  readonly fill: FillPolicy
  readonly chunks: number
}

function assessAggregathor(
  { n, f, late, policy, rule }: Pick<AgreementPlan, 'n' | 'f' | 'late' | 'policy' | 'rule'>,
  lossy?: LossyPlan,
): Guarantee {
  const common = { phase: 'gradient', rule: rule.text, has: n } as const
  const bounds: SizeRequirement[] = [
    { ...common, bound: rule.bound, needed: rule.minimum(f), isNeededToRun: true },
    {
      ...common,
      bound: `${rule.bound} among the vectors that arrive, of which f may be missing and ${late} more late`,
      needed: minWorkers(rule, f) + late,
      isNeededToRun: false,
    },
  ]
  const coordinateWise = tryCoordinateWise(rule, n, f)
  const { resilience } = proofsOf(rule, f)
  const proven = resilience && guarantees[resilience]
  const faultyWorkers =
    lossy !== undefined
      ? 'workers that are Byzantine, late or lose chunks'
      : 'workers that are Byzantine or late'
  const claim =
    proven === undefined
      ? `no convergence is proven here for ${rule.text}`
      : `with at most f ${faultyWorkers}, ${proven}`
  const losesGradients = lossy !== undefined && dropsIncomplete(lossy.fill, coordinateWise === true)
  const promise = losesGradients
    ? `${claim}; a gradient is lost if one of its ${lossy.chunks} chunks is (fill=stale keeps it)`
    : claim
  const guarantee = assessBounds({ n, f, late, policy, bounds, promise, isProven: proven !== undefined })
  if (!isCodedError(coordinateWise) || guarantee.standing === 'impossible') return guarantee
  return { ...guarantee, standing: 'impossible', sentence: coordinateWise.message, error: coordinateWise }
}

/**
 * Returns the smallest number of workers that is enough for the rule even if some attackers stay silent. The function
 * tries every number s of silent attackers. The rule then gets s fewer vectors, of which f - s may be forged.
 */
function minWorkers(rule: AgreementRule, f: number): number {
  return Math.max(...Array.from({ length: f + 1 }, (_, s) => rule.minimum(f - s) + s))
}

/**
 * Whether the rule treats each coordinate separately, as the median does. Returns an error instead if the server cannot
 * use the rule, for example because n is too small.
 */
function tryCoordinateWise(rule: AgreementRule, n: number, f: number): boolean | CodedError {
  try {
    return isCoordinateWise(rule, n, f)
  } catch (error) {
    // A bug in a user's rule must fail the run. It says nothing about the swarm's settings.
    if (isCodedError(error) && !isCodedError(error, 'GAR_OWN_RULE_FAILED')) return error
    throw error
  }
}
