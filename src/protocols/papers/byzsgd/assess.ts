import { provenContraction } from '../../../agreement/contraction.ts'
import { minVectors } from '../../../agreement/guard.ts'
import type { AgreementRule } from '../../../agreement/rule.ts'
import type { SizeRequirement } from '../../../protocols/guard.ts'
import type { ProtocolPlan } from '../../../protocols/protocol.ts'

export interface ServerGroup {
  readonly servers: number
  readonly serverF: number
  readonly contract: AgreementRule
}

/** How many members are needed to tolerate f attackers: `slope` * f + `offset`, such as 3f + 1. */
export interface LinearBound {
  readonly slope: number
  readonly offset: number
}

export interface PaperBounds {
  readonly servers: LinearBound
  readonly workers: LinearBound
  /**
   * Whether the protocol's paper assumes that honest workers always answer in time. If false, f honest gradients may be
   * missing, so the rule needs f more workers.
   */
  readonly isSynchronous: boolean
}

export function largestF(count: number, { slope, offset }: LinearBound): number {
  return Math.max(0, Math.floor((count - offset) / slope))
}

export function listBounds(
  plan: ProtocolPlan,
  { servers, serverF, contract }: ServerGroup,
  paper: PaperBounds,
): SizeRequirement[] {
  const { n, f } = plan
  return [
    {
      phase: 'model',
      rule: contract.text,
      bound: 'servers >= 3 f_s+1, for an honest majority of servers - f_s,',
      needed: contract.minimum(serverF) + serverF,
      has: servers,
      isNeededToRun: true,
    },
    ruleBound(plan, paper),
    {
      phase: 'model',
      rule: 'the protocol',
      bound: `servers >= ${paper.servers.slope} f_s+${paper.servers.offset}`,
      needed: paper.servers.slope * serverF + paper.servers.offset,
      has: servers,
      isNeededToRun: false,
    },
    {
      phase: 'gradient',
      rule: 'the protocol',
      bound: `n >= ${paper.workers.slope}f+${paper.workers.offset}`,
      needed: paper.workers.slope * f + paper.workers.offset,
      has: n,
      isNeededToRun: false,
    },
  ]
}

function ruleBound(plan: ProtocolPlan, { isSynchronous }: PaperBounds): SizeRequirement {
  const { n, f, policy, rule } = plan
  const needed = rule.minimum(f)
  const common = { phase: 'gradient', rule: rule.text, has: n } as const
  if (isSynchronous) return { ...common, bound: rule.bound, needed, isNeededToRun: true }
  const maxVectors = policy === 'synchronous' ? n : Math.min(n, minVectors(plan))
  const bound = `n - f vectors with ${rule.bound}`
  return { ...common, bound, needed: needed + f, isNeededToRun: needed > maxVectors }
}

/**
 * Returns the proven contraction factor of one model exchange among the servers, and how many servers the proof needs.
 * Returns undefined if nothing is proven for the servers' rule, as is the case for the median.
 */
export function serverContraction({
  servers,
  serverF,
  contract,
}: ServerGroup): { readonly bound: SizeRequirement; readonly factor: number } | undefined {
  const faults = { n: servers, f: serverF, late: serverF, policy: 'quorum' } as const
  const contraction = provenContraction(contract, faults)
  if (contraction === undefined) return undefined
  const { needed, factor } = contraction
  const bound = { bound: 'servers >= 5 f_s+1', needed, has: servers, isNeededToRun: false }
  return { bound: { phase: 'model', rule: contract.text, ...bound }, factor }
}
