/** Every check of the project, with its suite. A file belongs to the first row that matches it. */

export interface Row {
  /** `npm test` runs `quick`, and `npm run test:all` runs `rest`. A `manual` check has a command of its own. */
  readonly suite: 'quick' | 'rest' | 'manual'
  readonly stage: string
  /** A shell command, in which `"$@"` stands for the files. */
  readonly command: string
  /** @default 1 */
  readonly filesPerJob?: number
  /** Patterns of files, with the rough seconds of one file on one core. The longest jobs start first. */
  readonly files: Readonly<Record<string, number>>
}

const nodeTest = 'node --test-timeout=300000 --test-reporter=spec'

/** For files that open sockets, start processes, or change the environment or the working directory. */
const batched = { command: 'node --test-reporter=spec test/suites/batch.ts "$@"', filesPerJob: 10 }

/** For a file that measures its process, or must be the first to load a module. */
const separate = { ...batched, filesPerJob: 1 }

/** Daemons from the same stored directory have the same keys and ports, and must never meet. */
const inTurn = { ...batched, filesPerJob: Number.POSITIVE_INFINITY }

/** Refuses sockets and processes, and is twice as fast in simulations. */
const sealed = { command: `${nodeTest} test/suites/in-process.ts "$@"` }

/** Files share their modules and optimised code. More would be slower: the heap grows, and the code sees too many types. */
const shared = { ...sealed, filesPerJob: 24 }

/** Importing the frameworks takes longer than most files' tests. */
const pytest = { command: 'test/pytorch/run "$@"', filesPerJob: Number.POSITIVE_INFINITY }

const row = (
  suite: Row['suite'],
  stage: string,
  way: string | Pick<Row, 'command' | 'filesPerJob'>,
  files: Row['files'],
): Row => ({ suite, stage, files, ...(typeof way === 'string' ? { command: way } : way) })

export const table: readonly Row[] = [
  row('rest', 'lint', 'npm run --silent lint', { 'biome.json': 30 }),
  row('rest', 'types', 'npm run --silent check', { 'tsconfig.json': 40 }),

  row('quick', 'e2e', separate, { 'test/e2e/demo.test.ts': 30 }),
  row('rest', 'e2e', inTurn, { 'test/e2e/{releases/*,more-rounds,script-model}.test.ts': 65 }),
  row('rest', 'e2e', separate, {
    'test/e2e/{healthy-rehearsal,protocols}.test.ts': 100,
    'test/pages/*.test.ts': 80,
    'test/e2e/{big-payload,resolved-once}.test.ts': 30,
  }),
  row('rest', 'e2e', { ...batched, filesPerJob: 5 }, { 'test/e2e/**/*.test.ts': 30 }),

  row('quick', 'unit', batched, { 'test/{docs,manual,fuzz/corpus,suites/*}.test.ts': 4 }),
  row('rest', 'unit', separate, {
    'test/client/*.test.ts': 15,
    'test/daemon/heap-growth.test.ts': 1,
    'test/data/kinds/picture-source.test.ts': 4,
    'test/gar/kernels/simd-missing.test.ts': 4,
    'test/model/engines/{choose-engine,install,threads}.test.ts': 4,
    'test/model/engines/{cuda,webgpu}.test.ts': 15,
    'test/peer/hostile.test.ts': 40,
  }),
  row('rest', 'unit', batched, {
    'test/{operator/coverage,releases/releases}.test.ts': 8,
    'test/stale-build.test.ts': 4,
    'test/examples.test.ts': 40,
    'test/docs-site.test.ts': 2,
    'test/attack/script-both-ways.test.ts': 4,
    'test/commands/hostile-models.test.ts': 4,
    'test/commands/model-outputs.test.ts': 15,
    'test/commands/audit/audit.test.ts': 40,
    'test/commands/doctor/doctor.test.ts': 4,
    'test/commands/models/model.test.ts': 4,
    'test/commands/research/compare.test.ts': 4,
    'test/commands/research/simulate.test.ts': 40,
    'test/commands/shared/stop-requests.test.ts': 4,
    'test/commands/shared/terminal.test.ts': 15,
    'test/commands/support/track.test.ts': 4,
    'test/commands/swarm/{check,choose-state-directory,defences,private,remembered-flags,run-state}.test.ts': 4,
    'test/verdict/script-files.test.ts': 4,
    'test/daemon/{damaged-state,names,record,return}.test.ts': 15,
    'test/daemon/roster-changes.test.ts': 15,
    'test/daemon/learner/batch-norm.test.ts': 4,
    'test/daemon/membership/{absent-members,dishonest-founder,large-swarm-log,moved-members}.test.ts': 4,
    'test/daemon/start/{open-peer,preflight,warn-of-open-swarm}.test.ts': 4,
    'test/state/{format,member-ips,state-directory}.test.ts': 4,
    'test/daemon/status/control-socket.test.ts': 4,
    'test/swarm/streaming.test.ts': 15,
    'test/lab/own-model.test.ts': 4,
    'test/model/{calibration,trained-model}.test.ts': 4,
    'test/model/{learner-contract,own-data}.test.ts': 15,
    'test/model/engines/{graphics-cards,series}.test.ts': 4,
    'test/model/graph/constants.test.ts': 4,
    'test/model/private/private-learner.test.ts': 4,
    'test/model/trainer/phases.test.ts': 15,
    'test/model/trainer/{script-device,script-gradients,stopping}.test.ts': 4,
    'test/model/trainer/trainer.test.ts': 40,
    'test/package/{earlier-installations,pinned-node,set-up,trim}.test.ts': 4,
    'test/package/built.test.ts': 15,
    'test/page/{page-server,run-record}.test.ts': 4,
    'test/peer/{disk-share,failed-writes,floods}.test.ts': 4,
    'test/peer/{datagrams-hostile,member-calls,no-blame,streamed-exchange}.test.ts': 15,
    'test/peer/{admission,libp2p-mesh}.test.ts': 40,
    'test/peer/base/{internals,line,work-budget}.test.ts': 4,
    'test/peer/datagrams/datagrams.test.ts': 4,
    'test/peer/host/{connections,libp2p-tuning}.test.ts': 4,
    'test/peer/host/host.test.ts': 15,
    'test/peer/messages/{gossip-equivocation,gossip-topic}.test.ts': 4,
    'test/peer/messages/{large-swarm,withheld}.test.ts': 40,
    'test/peer/network/{local-discovery,probes,upnp,websocket}.test.ts': 4,
    'test/peer/network/{addresses,many-circuits,relay}.test.ts': 15,
    'test/peer/pull/{equal-payloads,mirrors}.test.ts': 15,
    'test/peer/pull/{learn-payloads,packed-pull,upload-window}.test.ts': 4,
    'test/peer/services/{published-metrics,share-with-members}.test.ts': 4,
    'test/privacy/bookmarks.test.ts': 2,
    'test/privacy/promise.test.ts': 15,
    'test/protocols/local-steps/updates.test.ts': 4,
    'test/protocols/local-steps/streaming.test.ts': 15,
    'test/record/exchange.test.ts': 4,
    'test/releases/8ddb182/state.test.ts': 4,
    'test/releases/8ddb182/release.test.ts': 15,
    'test/releases/f7370257/release.test.ts': 15,
    'test/sim/seeded.test.ts': 4,
    'test/study/{channel,continuation,missed-runs,restored-founder,supervisors}.test.ts': 15,
    'test/study/membership/{dishonest-founder,votes}.test.ts': 15,
    'test/study/fidelity/{frozen-code,script-usage}.test.ts': 8,
    'test/util/shell-command.test.ts': 4,
    'test/util/machine/memory-limit.test.ts': 1,
  }),
  row(
    'rest',
    'recovery',
    { ...sealed, filesPerJob: 8 },
    {
      'test/recovery/*.test.ts': 25,
      'test/swarm/effects/*.test.ts': 35,
    },
  ),
  // These train or search for seconds.
  row('rest', 'unit', sealed, {
    'test/daemon/life-cycle/failing-swarm.test.ts': 15,
    'test/gar/{kernels/vector-cache,threads/run-on-threads}.test.ts': 15,
    'test/model/{engines/tfjs,worker-learner}.test.ts': 15,
    'test/protocols/first-recipes.test.ts': 70,
  }),
  row('rest', 'unit', shared, {
    'test/agreement/{learn,reliable-broadcast}.test.ts': 10,
    'test/attack/{backdoor,harm}.test.ts': 10,
    'test/attack/strength.test.ts': 35,
    'test/model/probe.test.ts': 8,
    'test/privacy/guide-figures.test.ts': 4,
    'test/commands/research/break.test.ts': 15,
    'test/consortium/search.test.ts': 10,
    'test/data/one-more-record.test.ts': 20,
    'test/lab/{backdoor-success,conformance/vectors,label-flip,paper-examples,protocols,run-arm,simulated-swarm}.test.ts': 10,
    'test/model/train-on-files.test.ts': 8,
    'test/protocols/{adaptive-deadlines,attacks}.test.ts': 15,
    'test/protocols/published/**/*.test.ts': 3,
    'test/bench-{average,results,robustness}.test.ts': 13,
    'test/agreement/{contraction-search,witnessed-exchange}.test.ts': 6,
    'test/attack/{every-attack,gradient-attack,sizes,timing-attack}.test.ts': 7,
    'test/commands/{research/aggregate,research/scenario-swarm,verify/describe-briefly}.test.ts': 6,
    'test/{commands/models,exports,gar/kernels,gar/threads,lab}/**/*.test.ts': 2,
    'test/daemon/{first-weights,learner/open-aggregator}.test.ts': 3,
    'test/data/{kinds/picture-data,tables/leaks}.test.ts': 3,
    'test/gar/{leeway,spread}.test.ts': 4,
    'test/model/{built-in,engines}/*.test.ts': 3,
    'test/mesh/pacemaker.test.ts': 5,
    'test/model/{create-learners,gradient-cases,private/clipped-sum}.test.ts': 5,
    'test/protocols/local-steps/{error-feedback,idle-rounds,optimiser-gaps,two-groups}.test.ts': 8,
    'test/protocols/local-steps/commitments/{commit-reveal,staged-attackers}.test.ts': 6,
    'test/releases/behaviour/behaviour.test.ts': 6,
    'test/state/checksum-formats.test.ts': 4,
  }),
  row('quick', 'fast', shared, {
    'test/{architecture,index,protocol-pages}.test.ts': 1,
    'test/{agreement,attack,chaos,commands,daemon,data,gar,gossip,lost-training,mesh}/**/*.test.ts': 1,
    'test/{model,package,page,peer,privacy,protocols,record,releases,sim,state,study,swarm,util}/**/*.test.ts': 1,
  }),

  row('rest', 'pytorch', pytest, {
    'test/pytorch/test_{daemons,endings,first_model,keras,record,second_run,tracking}.py': 70,
  }),
  row('rest', 'pytorch', pytest, { 'test/pytorch/test_*.py': 15 }),
  row('rest', 'pytorch', '"$PYTHON" "$@"', { 'test/model/pytorch_round_trip.py': 15 }),
  row('rest', 'pytorch', 'test/pytorch/device/run --imitate', { 'test/pytorch/device/test_*.py': 70 }),
  row('rest', 'python', '"$@"', { 'test/pytorch/{oldest,versions}': 60 }),
  row('rest', 'lint', '"$@"', { 'test/pytorch/lint': 100 }),
  row('rest', 'lint', 'node "$@"', { 'scripts/docs-site/site.ts': 40 }),
  row('rest', 'exports', 'PYTHONPATH=test/pytorch/startup "$PYTHON" "$@"', { 'test/exports/table.py': 120 }),

  row('rest', 'cuda', 'test/cuda/run', { 'test/cuda/provider.ts': 50 }),
  // One job, because two would both build the binding.
  row(
    'rest',
    'tensorflow',
    { command: 'test/tensorflow/run "$@"', filesPerJob: Number.POSITIVE_INFINITY },
    { 'test/tensorflow/native.ts': 60, 'test/tensorflow/client.ts': 25, 'test/tensorflow/snippets.ts': 25 },
  ),
  row('rest', 'package', 'test/package/run', { 'test/package/life.ts': 110 }),
  row('rest', 'package', 'node --test-reporter=spec "$@"', { 'test/package/tutorial.ts': 150 }),
  row('rest', 'replay', 'node "$@"', { 'test/releases/replay.ts': 190 }),
  row('rest', 'hosts', 'node "$@"', { 'test/hosts/{any-network,isolation}.ts': 90 }),

  // `npm run test:long` has the full form of these searches.
  row('rest', 'chaos', 'node "$@" --minutes 3 --seed 94 --members 5', { 'test/chaos/chaos.ts': 230 }),
  // The seeds draw a private swarm, a restored backup, a missed run with f = 1, a damaged checkpoint, and a study with
  // a restored founder. Choose them again after a change of the actions or their weights.
  row('rest', 'operator', 'node "$@" --seeds 7001,7007,7015,7021,7060 --shrinks 0', {
    'test/operator/operator.ts': 150,
  }),
  // failing-swarm.test.ts plays the first hundred seeds.
  row('rest', 'life-cycle', 'node "$@" --schedules 900 --seed 101', { 'scripts/life-cycle.ts': 35 }),
  row('rest', 'life-cycle', 'node "$@" --schedules 50 --jobs 1', { 'scripts/daemon-life-cycle.ts': 150 }),

  row('manual', 'heart', 'node "$@" FOLDER', { 'test/package/heart-study.ts': 240 }),
  row('manual', 'mixed', 'node "$@" CLONE', { 'test/e2e/releases/mixed-members.ts': 240 }),
  row('manual', 'five-sites', 'test/tensorflow/run "$@"', { 'test/tensorflow/five-sites.ts': 120 }),
  row('manual', 'upnp', 'npm run test:upnp', { 'test/hosts/upnp.ts': 60 }),
  row('manual', 'restarts', 'node "$@"', { 'test/recovery/real-restarts.ts': 150 }),
  row('manual', 'processes', 'npm run test:recovery:processes', { 'test/recovery/real-processes.ts': 600 }),
]
