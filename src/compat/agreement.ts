/** Averaging agreement, LEARN and the guard in their old shape. */
import {
  type AgreementOptions,
  type AgreementWait,
  averagingAgreement,
} from '../agreement/averaging-agreement.ts'
import {
  type Contraction,
  type FaultModel,
  provenContraction,
  roundsForHalvings,
} from '../agreement/contraction.ts'
import { type AgreementPlan, assessLearn, type Guarantee, type PhaseGuarantee } from '../agreement/guard.ts'
import { type LearnOptions, learn } from '../agreement/learn.ts'
import { parseAgreementRule } from '../agreement/rule.ts'
import type { AgreementReport, StepReport, StepTimes } from '../agreement/step-report.ts'
import { StepTimer } from '../agreement/step-timer.ts'
import type { WaitPolicy } from '../messaging/exchange.ts'
import type { Learner } from '../model/learner.ts'
import { type Changed, changed, mapGenerator, type Renamed, renamed, twoWay } from './adapt.ts'
import { meshAdapter, type OldMesh } from './mesh.ts'
import { currentRule, type OldAgreementRule, type OldRules, withCurrentRules } from './rules.ts'

export type OldContraction = Renamed<Contraction, { measure: 'of' }>
export type OldPlan = Changed<AgreementPlan, OldRules>
export type OldPhaseGuarantee = Changed<PhaseGuarantee, { readonly contraction: OldContraction | undefined }>
type WithOldPhases<G> = G extends Guarantee
  ? Changed<G, { readonly phases: readonly OldPhaseGuarantee[] }>
  : never
export type OldGuarantee = WithOldPhases<Guarantee>

const oldContraction = (contraction: Contraction | undefined) =>
  contraction && renamed(contraction, { measure: 'of' })

/** Goes by the rule's text, as it did. The guard does not, so a rule of one's own gains no proof by its name. */
export function oldProvenContraction(
  { text }: { readonly text: string },
  faults: FaultModel,
): OldContraction | undefined {
  if (!['trmean', 'average', 'midpoint', 'mda'].includes(text)) return undefined
  return oldContraction(provenContraction(parseAgreementRule(text), faults))
}

export function oldRoundsForHalvings(
  halvings: number,
  { factor, of }: Pick<OldContraction, 'factor' | 'of'>,
  faults: Pick<FaultModel, 'n' | 'f'>,
): number {
  return roundsForHalvings(halvings, { factor, measure: of }, faults)
}

export const guaranteeAdapter = twoWay<Guarantee, OldGuarantee>({
  toOld: (guarantee) => ({
    ...guarantee,
    phases: guarantee.phases.map((phase) => ({ ...phase, contraction: oldContraction(phase.contraction) })),
  }),
  toCurrent: (guarantee) => ({
    ...guarantee,
    phases: guarantee.phases.map(({ contraction, ...phase }) => ({
      ...phase,
      contraction: contraction && renamed(contraction, { of: 'measure' }),
    })),
  }),
})

export const oldAssessLearn = (plan: OldPlan): OldGuarantee =>
  guaranteeAdapter.toOld(assessLearn(withCurrentRules(plan)))

export type OldAgreementReport = Renamed<AgreementReport, { received: 'heard' }>
export type OldStepReport = Changed<
  Renamed<StepReport, { received: 'heard' }>,
  Readonly<Record<'gradient' | 'model', OldAgreementReport | undefined>>
>

export const reportAdapter = twoWay<StepReport, OldStepReport>({
  toOld: ({ gradient, model, ...report }) => ({
    ...renamed(report, { received: 'heard' }),
    gradient: gradient && renamed(gradient, { received: 'heard' }),
    model: model && renamed(model, { received: 'heard' }),
  }),
  toCurrent: ({ gradient, model, ...report }) => ({
    ...renamed(report, { heard: 'received' }),
    gradient: gradient && renamed(gradient, { heard: 'received' }),
    model: model && renamed(model, { heard: 'received' }),
  }),
})

export type OldAgreementWait = AgreementWait | WaitPolicy
export type OldAgreementOptions = Changed<
  Renamed<AgreementOptions, { helpSignal: 'helping' }>,
  { readonly rule: OldAgreementRule; readonly wait: OldAgreementWait },
  'timer'
>

export async function oldAveragingAgreement(
  mesh: OldMesh,
  vector: Float32Array,
  { rule, wait, ...options }: OldAgreementOptions,
): Promise<OldAgreementReport & Omit<StepTimes, 'computeMs'>> {
  const timer = new StepTimer(mesh.clock)
  const report = await averagingAgreement(meshAdapter.toCurrent(mesh), vector, {
    ...renamed(options, { helping: 'helpSignal' }),
    rule: currentRule(rule),
    // Only the type has lost the policy `everyone`. The exchange still knows it.
    wait: wait as AgreementWait,
    timer,
  })
  const { exchangeMs, ruleMs } = timer.take()
  return changed(renamed(report, { received: 'heard' }), { exchangeMs, ruleMs })
}

export type OldLearnOptions = Changed<LearnOptions, OldRules>

export function oldLearn(
  mesh: OldMesh,
  learner: Learner,
  options: OldLearnOptions,
): AsyncGenerator<OldStepReport, void, undefined> {
  return mapGenerator(
    learn(meshAdapter.toCurrent(mesh), learner, withCurrentRules(options)),
    reportAdapter.toOld,
  )
}
