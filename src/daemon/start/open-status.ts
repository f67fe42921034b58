/** Makes a peer visible: to other peers, to `medoid status`, and to the program that runs it. */

import { minimumOf } from '../../data/common/minimum-count.ts'
import type { Evaluation } from '../../model/learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { openPublishedMetrics } from '../../peer/services/published-metrics.ts'
import type { MemberPrivacy } from '../learner/private-run.ts'
import { parseBestMetric } from '../state/best-round.ts'
import { type ControlSocket, serveControl } from '../status/control-socket.ts'
import { MetricMinimum } from '../status/metric-minimum.ts'
import { StatusTracker } from '../status/status-tracker.ts'
import { openLocalNetwork } from './local-network.ts'
import type { CompleteOptions } from './options.ts'
import type { CheckedPeer } from './settle-swarm.ts'

export interface OpenedStatus {
  readonly tracker: StatusTracker
  readonly control: ControlSocket
}

export const scriptOf = ({ learner }: CompleteOptions): Trainer | undefined =>
  learner instanceof Trainer ? learner : undefined

export async function openStatus(
  { peer, swarm, facts }: CheckedPeer,
  privacy: MemberPrivacy | undefined,
): Promise<OpenedStatus> {
  const { options, faults, cleanup, log } = peer

  const host = await peer.openHost()
  const isPublishing = options.publishMetrics === true && privacy === undefined
  const metrics = await openPublishedMetrics(host, {
    isPublishing,
    warn: log.warn,
    onReceived: options.onPublished,
  })
  await openLocalNetwork(peer, host, swarm.id)
  cleanup.add(metrics.settle)

  const minimum = new MetricMinimum(minimumOf(swarm.settings, options.minCount, log.warn))
  const mayPublish = (evaluation: Evaluation) => isPublishing && minimum.allows(evaluation)
  const tracker = new StatusTracker(facts, {
    addresses: () => host.addresses(),
    link: (member) => host.links.to(member),
    bytes: () => host.bytes(),
    faults: () => faults.counts(),
    hasSpoilt: (member, step) => faults.hasSpoilt(member, step),
    bytesByPeer: () => host.meter.bytesByPeer(),
    published: metrics,
    leadMetric: options.best && parseBestMetric(options.best).name,
    names: peer.names,
    judgesGradients: swarm.protocol.judgesGradients,
    privacy: () => privacy?.status(),
    onEvaluation(result, evaluation) {
      options.onEvaluation?.(result)
      const isMeasured = result.fromScript !== 'training' || result.neverEvaluates
      if (isMeasured && mayPublish(evaluation))
        metrics.publish(minimum.withoutRareClasses(result, evaluation))
    },
  })
  tracker.script = scriptOf(options)
  tracker.findings.mayPublish = (evaluation) => mayPublish(evaluation) && minimum.allowsLabelCheck(evaluation)

  const control = await serveControl(peer.socket, () => tracker.status())
  cleanup.add(() => control.close())

  options.onSettings?.(swarm.settings)
  options.onRunning?.(() => tracker.status())
  return { tracker, control }
}
