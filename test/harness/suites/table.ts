/**
 * Every check of the project, with its suite. A file belongs to the first row that matches it.
 *
 * A new file in test/scenarios/e2e, test/recovery or test/pytorch, or a short unit test beside others, needs no
 * change here. Otherwise add it to a row:
 * - with `batched`, if it opens a socket, starts a process or changes the environment;
 * - with `separate`, if it measures its process or changes a global for good;
 * - of the suite `rest` with `shared`, if it trains or searches for more than about three seconds;
 * - with `inTurn`, if it starts daemons from a release's stored directories, which have fixed keys and ports.
 *
 * A new file is part of the short run, which checks every change, unless you add it to `nightly` below.
 *
 * The stages need these tools:
 * - lint, types, pytorch, exports, package: `PYTHON`, an interpreter with the packages that .ci/install lists;
 * - unit, operator: python3; unit also git, and setpriv if root runs it;
 * - python, webgpu, package: micromamba;
 * - e2e, package: zsh;
 * - hosts, chaos: iproute2, nftables, strace, python3; hosts also the npm registry;
 * - cuda, tensorflow: pip, gcc, g++, binutils, micromamba.
 */

export interface Row {
  /** `npm test` runs `quick`, and `npm run test:all` adds `rest`. A `manual` check has a command of its own. */
  readonly suite: 'quick' | 'rest' | 'manual'
  readonly stage: string
  /** A shell command, in which `"$@"` stands for the files. */
  readonly command: string
  /** The short run's cheaper form of `command`, with what that leaves out. */
  readonly short?: { readonly command: string; readonly leavesOut: string }
  /** @default 1 */
  readonly filesPerJob?: number
  /** Patterns of files, with the rough seconds of one file on one core. The longest jobs start first. */
  readonly files: Readonly<Record<string, number>>
}

const nodeTest = 'node --test-timeout=300000 --test-reporter=spec'

/** For files that open sockets, start processes, or change the environment or the working directory. */
const batched = { command: 'node --test-reporter=spec test/harness/suites/batch.ts "$@"', filesPerJob: 10 }

/** For a file that measures its process, or must be the first to load a module. */
const separate = { ...batched, filesPerJob: 1 }

/** Daemons from the same stored directory have the same keys and ports, and must never meet. */
const inTurn = {
  ...batched,
  filesPerJob: Number.POSITIVE_INFINITY,
  short: {
    command: `ONE_RELEASE_PER_FORMAT=1 ${batched.command}`,
    leavesOut: 'stored runs of all but the newest release of each format',
  },
}

/** Refuses sockets and processes, and is twice as fast in simulations. */
const sealed = { command: `${nodeTest} test/harness/suites/in-process.ts "$@"` }

/** Files share their modules and optimised code. More would be slower: the heap grows, and the code sees too many types. */
const shared = { ...sealed, filesPerJob: 24 }

/** Importing the frameworks takes longer than most files' tests. */
const pytest = { command: 'test/pytorch/run "$@"', filesPerJob: Number.POSITIVE_INFINITY }

const row = (
  suite: Row['suite'],
  stage: string,
  way: string | Pick<Row, 'command' | 'short' | 'filesPerJob'>,
  files: Row['files'],
): Row => ({ suite, stage, files, ...(typeof way === 'string' ? { command: way } : way) })

export const table: readonly Row[] = [
  row('rest', 'lint', 'npm run --silent lint', { 'biome.json': 30 }),
  row('rest', 'types', 'npm run --silent check', { 'tsconfig.json': 40 }),

  row('quick', 'e2e', separate, { 'test/scenarios/e2e/demo.test.ts': 30 }),
  row('rest', 'e2e', inTurn, { 'test/scenarios/e2e/{releases/*,more-rounds,script-model}.test.ts': 65 }),
  row('rest', 'e2e', separate, {
    'test/scenarios/e2e/{healthy-rehearsal,protocols}.test.ts': 100,
    'test/scenarios/tutorials/{library,readme}.test.ts': 15,
    'test/scenarios/e2e/{big-payload,resolved-once}.test.ts': 30,
  }),
  row('rest', 'e2e', { ...batched, filesPerJob: 5 }, { 'test/scenarios/e2e/**/*.test.ts': 30 }),

  row('rest', 'pytorch', separate, { 'test/unit/daemon/project/package-managers.test.ts': 30 }),

  row('quick', 'unit', batched, {
    'test/repository/{docs,manual}.test.ts': 4,
    'test/scenarios/fuzz/corpus.test.ts': 4,
    'test/harness/suites/*.test.ts': 4,
  }),
  row('rest', 'unit', separate, {
    'test/unit/client/*.test.ts': 15,
    'test/unit/daemon/heap-growth.test.ts': 1,
    'test/unit/data/kinds/picture-source.test.ts': 4,
    'test/unit/gar/kernels/simd-missing.test.ts': 4,
    'test/unit/model/engines/{choose-engine,install,install-tensorflow,threads}.test.ts': 4,
    'test/unit/model/engines/cuda.test.ts': 15,
    'test/unit/peer/hostile.test.ts': 40,
  }),
  row('rest', 'unit', batched, {
    'test/{scenarios/operator/coverage,releases/releases,releases/sweeps}.test.ts': 8,
    'test/repository/stale-build.test.ts': 4,
    'test/repository/examples.test.ts': 40,
    'test/repository/docs-site.test.ts': 2,
    'test/unit/attack/script-both-ways.test.ts': 4,
    'test/unit/cli/hostile-models.test.ts': 4,
    'test/unit/cli/model-outputs.test.ts': 15,
    'test/unit/cli/audit/audit.test.ts': 40,
    'test/unit/cli/doctor/doctor.test.ts': 4,
    'test/unit/cli/models/model.test.ts': 4,
    'test/unit/lab/sweeps/compare.test.ts': 4,
    'test/unit/lab/sweeps/{simulate,stored-results}.test.ts': 40,
    'test/unit/cli/shared/short-help.test.ts': 4,
    'test/unit/util/terminal/stop-requests.test.ts': 4,
    'test/unit/util/terminal/terminal.test.ts': 15,
    'test/unit/cli/support/track.test.ts': 4,
    'test/unit/cli/swarm/{check,defences,private,run-state}.test.ts': 4,
    'test/unit/daemon/launch/remembered-flags.test.ts': 4,
    'test/unit/daemon/launch/choose-state-directory.test.ts': 4,
    'test/unit/cli/swarm/recorded-settings.test.ts': 8,
    'test/unit/daemon/project/{client-writes,script-copy}.test.ts': 4,
    'test/unit/daemon/state/{ignore-files,key}.test.ts': 8,
    'test/unit/daemon/{damaged-state,names,record,return}.test.ts': 15,
    'test/unit/daemon/{announce-early,roster-changes}.test.ts': 15,
    'test/unit/daemon/learner/{batch-norm,lacking-class}.test.ts': 4,
    'test/unit/daemon/membership/{absent-members,dishonest-founder,large-swarm-log,moved-members}.test.ts': 4,
    'test/unit/daemon/start/{interfaces,open-peer,preflight}.test.ts': 4,
    'test/unit/daemon/state/{format,member-ips,state-directory}.test.ts': 4,
    'test/unit/daemon/status/control-socket.test.ts': 4,
    'test/unit/settings/swarm-file/streaming.test.ts': 15,
    'test/unit/lab/{own-model,private-arms}.test.ts': 4,
    'test/unit/model/{calibration,native-calls,trained-model}.test.ts': 4,
    'test/unit/model/{learner-contract,own-data}.test.ts': 15,
    'test/unit/model/engines/{graphics-cards,series}.test.ts': 4,
    'test/unit/model/graph/constants.test.ts': 4,
    'test/unit/model/private/private-learner.test.ts': 4,
    'test/unit/model/trainer/phases.test.ts': 15,
    'test/unit/model/trainer/{script-device,script-gradients,shared-model,stopping}.test.ts': 4,
    'test/unit/model/trainer/trainer.test.ts': 40,
    'test/scenarios/package/{earlier-installations,pinned-node,set-up,trim}.test.ts': 4,
    'test/scenarios/package/built.test.ts': 15,
    'test/unit/results/dashboard/{dashboard-server,run-record}.test.ts': 4,
    'test/unit/peer/{disk-share,failed-writes,floods}.test.ts': 4,
    'test/unit/peer/{datagrams-hostile,member-calls,no-blame,streamed-exchange}.test.ts': 15,
    'test/unit/peer/{admission,libp2p-mesh}.test.ts': 40,
    'test/unit/peer/base/{internals,line,work-budget}.test.ts': 4,
    'test/unit/peer/datagrams/datagrams.test.ts': 4,
    'test/unit/peer/host/{connections,libp2p-tuning}.test.ts': 4,
    'test/unit/peer/host/host.test.ts': 15,
    'test/unit/peer/messages/{gossip-equivocation,gossip-topic}.test.ts': 4,
    'test/unit/peer/messages/{large-swarm,withheld}.test.ts': 40,
    'test/unit/peer/network/{given-addresses,local-discovery,probes,upnp,websocket}.test.ts': 4,
    'test/unit/peer/network/{addresses,many-circuits,relay}.test.ts': 15,
    'test/unit/peer/pull/{equal-payloads,mirrors}.test.ts': 15,
    'test/unit/peer/pull/{learn-payloads,packed-pull,upload-window}.test.ts': 4,
    'test/unit/peer/services/{published-metrics,share-with-members}.test.ts': 4,
    'test/unit/privacy/bookmarks.test.ts': 2,
    'test/unit/privacy/promise.test.ts': 15,
    'test/unit/protocols/local-steps/updates/updates.test.ts': 4,
    'test/unit/protocols/local-steps/streaming.test.ts': 15,
    'test/unit/daemon/project/{copies,common-files,home-folder}.test.ts': 15,
    'test/unit/results/record/exchange.test.ts': 4,
    'test/releases/8ddb182/state.test.ts': 4,
    'test/releases/commands.test.ts': 10,
    'test/unit/lab/simulator/seeded.test.ts': 4,
    'test/unit/study/{channel,continuation,missed-runs,restored-founder,supervisors}.test.ts': 15,
    'test/unit/study/membership/{dishonest-founder,votes}.test.ts': 15,
    'test/unit/study/fidelity/{frozen-code,script-usage}.test.ts': 8,
    'test/unit/util/shell-command.test.ts': 4,
    'test/unit/util/machine/memory-limit.test.ts': 1,
  }),
  row(
    'rest',
    'recovery',
    { ...sealed, filesPerJob: 8 },
    {
      'test/recovery/*.test.ts': 25,
      'test/scenarios/setting-effects/*.test.ts': 35,
    },
  ),
  // These train or search for seconds.
  row('rest', 'unit', sealed, {
    'test/unit/daemon/life-cycle/failing-swarm.test.ts': 15,
    'test/unit/gar/{kernels/vector-cache,threads/{divided-pass,run-on-threads}}.test.ts': 15,
    'test/unit/model/{engines/tfjs,worker-learner}.test.ts': 15,
    'test/unit/protocols/first-recipes.test.ts': 70,
  }),
  row('rest', 'unit', shared, {
    'test/unit/agreement/{learn,reliable-broadcast}.test.ts': 10,
    'test/unit/attack/{backdoor,harm,poisoning,switch-off}.test.ts': 10,
    'test/unit/attack/strength.test.ts': 35,
    'test/unit/model/probe.test.ts': 8,
    'test/unit/privacy/guide-figures.test.ts': 4,
    'test/unit/cli/lab/break.test.ts': 15,
    'test/scenarios/consortium/search.test.ts': 10,
    'test/unit/data/one-more-record.test.ts': 20,
    'test/unit/lab/{backdoor-success,label-flip,paper-examples,protocols,run-arm,simulated-swarm}.test.ts': 10,
    'test/unit/lab/conformance/vectors.test.ts': 10,
    'test/unit/model/train-on-files.test.ts': 8,
    'test/unit/protocols/{adaptive-deadlines,attacks}.test.ts': 15,
    'test/unit/protocols/papers/**/*.test.ts': 3,
    'test/unit/bench/*.test.ts': 13,
    'test/unit/agreement/{contraction-search,drift-search,witnessed-exchange}.test.ts': 6,
    'test/unit/attack/{every-attack,gradient-attack,sizes,timing-attack}.test.ts': 7,
    'test/unit/cli/lab/aggregate.test.ts': 6,
    'test/unit/lab/sweeps/scenario-swarm.test.ts': 6,
    'test/unit/cli/verify/describe-briefly.test.ts': 6,
    'test/unit/cli/models/**/*.test.ts': 2,
    'test/unit/gar/kernels/**/*.test.ts': 2,
    'test/unit/gar/threads/**/*.test.ts': 2,
    'test/unit/lab/conformance/**/*.test.ts': 2,
    'test/{unit/lab,unit/results/plots,scenarios/exports}/*.test.ts': 2,
    'test/unit/daemon/{first-weights,learner/open-aggregator}.test.ts': 3,
    'test/unit/data/{kinds/picture-data,tables/leaks}.test.ts': 3,
    'test/unit/gar/{leeway,spread}.test.ts': 4,
    'test/unit/model/{built-in,engines}/*.test.ts': 3,
    'test/unit/messaging/deadlines/pacemaker.test.ts': 5,
    'test/unit/model/{create-learners,gradient-cases,private/clipped-sum}.test.ts': 5,
    'test/unit/protocols/local-steps/updates/error-feedback.test.ts': 8,
    'test/unit/protocols/local-steps/two-groups.test.ts': 8,
    'test/unit/protocols/local-steps/optimiser/{idle-rounds,optimiser-gaps}.test.ts': 8,
    'test/unit/protocols/local-steps/commitments/{commit-reveal,staged-attackers}.test.ts': 6,
    'test/unit/daemon/state/checksum-formats.test.ts': 4,
  }),
  row('quick', 'fast', shared, {
    'test/repository/{architecture,doc-comments,protocol-pages,release-names,shell-syntax}.test.ts': 1,
    'test/scenarios/{chaos,lost-training,package}/**/*.test.ts': 1,
    'test/{releases,unit}/**/*.test.ts': 1,
  }),

  row('rest', 'pytorch', pytest, {
    'test/pytorch/test_{daemons,endings,first_model,record,second_run,tracking}.py': 70,
  }),
  row('rest', 'pytorch', pytest, { 'test/pytorch/test_*.py': 15 }),
  row('rest', 'pytorch', '"$PYTHON" "$@"', { 'test/pytorch/pytorch_round_trip.py': 15 }),
  row('rest', 'pytorch', 'test/pytorch/device/run --imitate', { 'test/pytorch/device/test_*.py': 70 }),
  row('rest', 'python', '"$@"', { 'test/pytorch/{keras-on-tensorflow,oldest,versions}': 60 }),
  row('rest', 'lint', '"$@"', { 'test/pytorch/lint': 100 }),
  row('rest', 'lint', 'node "$@"', { 'scripts/docs-site/site.ts': 40 }),
  row('rest', 'exports', 'PYTHONPATH=test/pytorch/startup "$PYTHON" "$@"', {
    'test/scenarios/exports/table.py': 150,
  }),

  row('rest', 'webgpu', `test/harness/lavapipe ${nodeTest} "$@"`, { 'test/scenarios/webgpu/webgpu.ts': 70 }),
  row('rest', 'cuda', 'test/scenarios/cuda/run', { 'test/scenarios/cuda/provider.ts': 50 }),
  // One job, because two would both build the binding.
  row(
    'rest',
    'tensorflow',
    { command: 'test/scenarios/tensorflow/run "$@"', filesPerJob: Number.POSITIVE_INFINITY },
    {
      'test/scenarios/tensorflow/native.ts': 60,
      'test/scenarios/tensorflow/client.ts': 25,
      'test/scenarios/tensorflow/measuring.ts': 25,
      'test/scenarios/tensorflow/private.ts': 60,
      'test/scenarios/tensorflow/replay.ts': 3,
      'test/scenarios/tensorflow/snippets.ts': 25,
    },
  ),
  // One job, because both install the same packed file.
  row(
    'rest',
    'package',
    { command: 'test/scenarios/package/run', filesPerJob: Number.POSITIVE_INFINITY },
    { 'test/scenarios/package/life.ts': 230, 'test/scenarios/package/typescript-tutorial.ts': 210 },
  ),
  row('rest', 'package', 'node --test-reporter=spec "$@"', {
    'test/scenarios/package/tutorial.ts': 150,
    'test/scenarios/package/oldest-node.ts': 20,
  }),
  row('rest', 'hosts', 'node "$@"', { 'test/scenarios/hosts/{any-network,isolation}.ts': 90 }),
  row('rest', 'hosts', 'node --test-reporter=spec "$@"', {
    'test/scenarios/hosts/deployment-tutorial.ts': 110,
  }),

  // `npm run test:long` has the full form of these searches.
  row('rest', 'chaos', 'node "$@" --minutes 3 --seed 94 --members 5', {
    'test/scenarios/chaos/chaos.ts': 230,
  }),
  // The seeds draw a private swarm, a restored backup, a missed run with f = 1, a damaged checkpoint, and a study with
  // a restored founder. Choose them again after a change of the actions or their weights.
  row('rest', 'operator', 'node "$@" --seeds 7001,7007,7015,7021,7060 --shrinks 0', {
    'test/scenarios/operator/operator.ts': 180,
  }),
  // failing-swarm.test.ts plays the first hundred seeds.
  row('rest', 'life-cycle', 'node "$@" --schedules 900 --seed 101', {
    'test/scenarios/life-cycle/life-cycle.ts': 35,
  }),
  row('rest', 'life-cycle', 'node "$@" --schedules 50 --jobs 1', {
    'test/scenarios/life-cycle/daemon-life-cycle.ts': 250,
  }),

  row('manual', 'heart', 'node "$@" FOLDER', { 'test/scenarios/package/heart-study.ts': 240 }),
  row('manual', 'five-sites', 'test/scenarios/tensorflow/run "$@"', {
    'test/scenarios/tensorflow/five-sites.ts': 120,
  }),
  row('manual', 'gpu', 'npm run test:gpu', { 'test/scenarios/gpu/check.ts': 1200 }),
  row('manual', 'private-sites', 'test/scenarios/tensorflow/run "$@"', {
    'test/scenarios/tensorflow/private-sites.ts': 600,
  }),
  row('manual', 'upnp', 'npm run test:upnp', { 'test/scenarios/hosts/upnp.ts': 60 }),
  row('manual', 'restarts', 'node "$@"', { 'test/recovery/real-restarts.ts': 150 }),
  row('manual', 'processes', 'npm run test:recovery:processes', { 'test/recovery/real-processes.ts': 600 }),
]

/** The files that the short run leaves out, by their kind. `npm run test:all` and `.ci/run --all` run them. */
export const nightly: Readonly<Record<string, readonly string[]>> = {
  'long searches': [
    'test/scenarios/{chaos/chaos,operator/operator,life-cycle/*life-cycle}.ts',
    'test/scenarios/{consortium/search,setting-effects/oracle}.test.ts',
    'test/unit/{agreement/contraction-search,daemon/life-cycle/failing-swarm,data/one-more-record}.test.ts',
  ],
  'further checks of earlier releases': [
    'test/scenarios/e2e/{more-rounds,releases/stored-models}.test.ts',
    'test/unit/protocols/first-recipes.test.ts',
  ],
  'other engines, platforms and versions': [
    'test/scenarios/{cuda/provider,webgpu/webgpu,tensorflow/{native,client,measuring,private,replay,snippets}}.ts',
    'test/scenarios/{exports/table.py,hosts/{any-network,isolation}.ts,package/tutorial.ts}',
    'test/pytorch/{keras-on-tensorflow,oldest,versions,device/test_*.py,test_{apple,offloaded,package}.py}',
    'test/unit/{model/engines/cuda,daemon/project/package-managers}.test.ts',
  ],
  "the Python client's integrations and longer runs": [
    'test/pytorch/test_{flower*,*keras,lightning,local_ranks,opacus,torchrun,tracking,transformers,trees}.py',
    'test/pytorch/test_{continuation,endings,first_model,isolation,manual,record,second_run,stress}.py',
  ],
  'further scenarios with real daemons': [
    'test/scenarios/e2e/{absent-member,address-space,after-the-run,before-joining,big-payload}.test.ts',
    'test/scenarios/e2e/{continued-tensors,demo-outcomes,every-protocol,first-model}.test.ts',
    'test/scenarios/e2e/{healthy-rehearsal,own-adversary,own-code,own-learner,own-model,own-rule}.test.ts',
    'test/scenarios/e2e/{protocols,rehearse,reliable,resolved-once,script-inputs,script-model}.test.ts',
    'test/scenarios/e2e/{script-results,side-tasks,sites,stress,study-rehearsal,support,waiting}.test.ts',
    'test/scenarios/e2e/{loaded-statistics,own-corrections,sparse-columns}.test.ts',
    'test/scenarios/e2e/{large-learn,learn-limit,page-answers,pooled-scores}.test.ts',
    'test/scenarios/e2e/{script-caches,simulated-scripts}.test.ts',
    'test/scenarios/e2e/private/{messages,rehearsal,study-votes}.test.ts',
    'test/scenarios/{tutorials/library.test,hosts/deployment-tutorial}.ts',
    'test/unit/study/{channel,missed-runs,restored-founder,supervisors,membership/dishonest-founder}.test.ts',
  ],
  'further accidents and attacks in virtual time': [
    'test/recovery/{absences,absent-members,attackers,attendance,broken-links,clock-jumps}.test.ts',
    'test/recovery/{disturbances,false-hellos,findings,floods,gathering,halted-members}.test.ts',
    'test/recovery/{hostile-returns,hour-rounds,late-updates,old-backups,open-votes,patience}.test.ts',
    'test/recovery/{pause,position-downloads,protocols,repeated-restarts,results,rosters}.test.ts',
    'test/recovery/{forged-models,skipped-rounds,virtual-memory}.test.ts',
  ],
  'floods, relays and large swarms on sockets': [
    'test/unit/peer/{admission,datagrams-hostile,hostile,member-calls,no-blame}.test.ts',
    'test/unit/peer/{messages/{large-swarm,withheld},network/{addresses,many-circuits,relay}}.test.ts',
  ],
  'research that trains': [
    'test/repository/examples.test.ts',
    'test/unit/attack/{backdoor,harm,strength}.test.ts',
    'test/unit/cli/{audit/audit,lab/break}.test.ts',
    'test/unit/protocols/{adaptive-deadlines,attacks}.test.ts',
    'test/unit/lab/{backdoor-success,conformance/vectors,label-flip,paper-examples,protocols}.test.ts',
    'test/unit/protocols/papers/**/*.test.ts',
  ],
}
