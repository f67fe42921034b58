/** The metrics of a peer for Prometheus. Names and units follow Prometheus' conventions. */
import { Counter, Gauge, Registry } from '@prometheus-io/client'
import type { WatchedPeer } from '../status/run-content.ts'
import type { DaemonStatus } from '../status/status.ts'

interface Metric {
  /** By convention, the name of a counter ends in `_total`. */
  readonly name: string
  readonly help: string
  /** The names of this metric's Prometheus labels, apart from `peer`, which every metric has. */
  readonly labels?: readonly string[]
  readonly values: (
    status: DaemonStatus,
  ) => readonly (readonly [value: number | null | undefined, ...labels: string[]])[]
}

/** A script that never evaluates has only its figures of training. */
const tested = ({ evaluation }: DaemonStatus) =>
  evaluation?.fromScript === 'training' && !evaluation.neverEvaluates ? undefined : evaluation

const metrics: readonly Metric[] = [
  {
    name: 'medoid_step',
    help: 'The last completed round.',
    values: ({ step }) => [[step]],
  },
  {
    name: 'medoid_steps_planned',
    help: 'The number of rounds of the whole run.',
    values: ({ swarm }) => [[swarm.steps]],
  },
  {
    name: 'medoid_members_connected',
    help: 'Members that are connected, this one included.',
    values: ({ members }) => [[members.filter(({ connected }) => connected).length]],
  },
  {
    name: 'medoid_members',
    help: 'Members of the swarm.',
    values: ({ members }) => [[members.length]],
  },
  {
    name: 'medoid_stalled',
    help: '1 if too few members answer for the round to end, else 0.',
    values: ({ stalled }) => [[stalled ? 1 : 0]],
  },
  {
    name: 'medoid_epsilon_spent',
    help: "In a private swarm: the epsilon spent on this member's data, in this run and in all runs.",
    labels: ['runs'],
    values: ({ privacy }) => [
      [privacy?.epsilon, 'this'],
      [privacy?.total, 'all'],
    ],
  },
  {
    name: 'medoid_accuracy_ratio',
    help: 'Share of test samples that the model classified correctly when it was last measured; of training samples if a script never evaluates.',
    values: (status) => [[tested(status)?.accuracy]],
  },
  {
    name: 'medoid_loss',
    help: 'Mean loss on the test samples when the model was last measured; on the training samples if a script never evaluates.',
    values: (status) => [[tested(status)?.loss]],
  },
  {
    name: 'medoid_model_metric',
    help: "Further metrics of the last measurement, such as auc, or a training script's dice.",
    labels: ['metric'],
    values(status) {
      const { metrics, computed } = tested(status) ?? {}
      return Object.entries({ ...metrics, ...computed }).map(([name, value]) => [value, name])
    },
  },
  {
    name: 'medoid_training_metric',
    help: 'Metrics that a script without evaluation reported for its last training, such as its loss.',
    labels: ['metric'],
    values: ({ evaluation }) => {
      if (evaluation?.fromScript !== 'training') return []
      const { loss, accuracy, metrics } = evaluation
      return Object.entries({ ...metrics, loss, accuracy }).map(([name, value]) => [value, name])
    },
  },
  {
    name: 'medoid_time_seconds_total',
    help: 'Time spent since training started, by activity.',
    labels: ['activity'],
    values: ({ times }) => Object.entries(times).map(([activity, ms]) => [ms / 1000, activity]),
  },
  {
    name: 'medoid_received_bytes_total',
    help: 'Bytes received from other peers since the start.',
    values: ({ bytesIn }) => [[bytesIn]],
  },
  {
    name: 'medoid_sent_bytes_total',
    help: 'Bytes sent to other peers since the start.',
    values: ({ bytesOut }) => [[bytesOut]],
  },
  {
    name: 'medoid_resident_memory_bytes',
    help: 'Resident memory of the daemon.',
    values: ({ rssBytes }) => [[rssBytes]],
  },
  {
    name: 'medoid_unproven_rounds_total',
    help: 'Exchanges that missed too many vectors for the proof.',
    values: ({ unprovenRounds }) => [[unprovenRounds]],
  },
  {
    name: 'medoid_faults_total',
    help: 'Faults of other peers, by peer and code.',
    labels: ['by', 'code'],
    // Strangers share one label, because each new label is a new time series in Prometheus.
    values: ({ faults, members }) =>
      faults.map(({ peer, code, count }) => [
        count,
        members.some((member) => member.peer === peer) ? peer : 'stranger',
        code,
      ]),
  },
  {
    name: 'medoid_vector_distance_ratio',
    help: "Distance from a member's last vector to the aggregate, relative to the median member.",
    labels: ['member'],
    values: ({ members }) => members.map(({ peer, influence }) => [influence?.distance, peer]),
  },
  {
    name: 'medoid_vector_weight_ratio',
    help: "Weight of a member's last vector in the aggregate, if the rule has weights.",
    labels: ['member'],
    values: ({ members }) => members.map(({ peer, influence }) => [influence?.weight, peer]),
  },
  {
    name: 'medoid_ignored_vectors_total',
    help: 'Vectors of a member that had little weight, or were far from the aggregate.',
    labels: ['member'],
    values: ({ members }) => members.map(({ peer, history }) => [history?.ignored, peer]),
  },
  {
    name: 'medoid_missed_rounds_total',
    help: "Rounds in which a member's vector was missing, or contained no training.",
    labels: ['member'],
    values: ({ members }) => members.map(({ peer, missed }) => [missed, peer]),
  },
  {
    name: 'medoid_round_trip_seconds',
    help: 'Round trip time to a member.',
    labels: ['member'],
    values: ({ members }) =>
      members.map(({ peer, roundTripMs }) => [roundTripMs && roundTripMs / 1000, peer]),
  },
]

export interface MetricsText {
  readonly contentType: string
  readonly text: string
}

/** Returns the metrics of all peers in Prometheus' text format. */
export async function formatMetrics(peers: readonly WatchedPeer[]): Promise<MetricsText> {
  const registry = new Registry()
  for (const { name, help, labels = [], values } of metrics) {
    const options = { name, help, labelNames: ['peer', ...labels], registers: [registry] }
    const metric = name.endsWith('_total') ? new Counter(options) : new Gauge(options)
    for (const { status } of peers)
      for (const [value, ...given] of status === undefined ? [] : values(status))
        if (typeof value === 'number' && Number.isFinite(value))
          metric.labels(status?.peer ?? '', ...given).inc(value)
  }
  return { contentType: registry.contentType, text: await registry.metrics() }
}
