/** Every command and option is either drawn by the search, or listed here with the reason why it need not be. */

export const drawn: Record<string, string> = {
  init: '--data --set --script --private --records --facts --from --admit --study --vary',
  key: '--data --json',
  check: '--json',
  doctor:
    '--swarm --join --swarm-id --data --listen --backend --dataset --trainer --json --epsilon --budget --unit --ledger --line',
  up: `--swarm --join --swarm-id --name --rounds --from --add --drop --data --listen --announce --dial-only --certificate
    --dataset --common-test --no-calibration --baseline --no-baseline --no-own --trainer --rule --threads --stream
    --no-stream --outside-proof --no-page --publish-metrics --no-publish-metrics --sign-script --best --report --json
    --log-level --log --epsilon --budget --unit --ledger --no-ledger --trainer-timeout --backend --evaluate-only
    --page --own --personalise --calibration --metric --publish-scores --no-publish-scores --publish-own --no-publish-own`,
  status: '--data --json',
  members: '--data --outside-proof --json',
  open: '--data --no-browser',
  curves: '--data --run --out',
  pack: '--data --out --whole-log',
  evaluate: '--own --no-calibration --json',
  predict: '--own --no-calibration --out --json',
  verify: '--swarm-id --roster --signer --card --json',
  'study up':
    '--code --trainer --dataset --data --join --listen --dial-only --publish-metrics --new-code --disk --threads',
  'study add': '--set --leave-one-out --hold-out --from --evaluate --data',
  'study cancel': '--data',
  'study resume': '--data',
  'study list': '--data --metric --over --all-sites --csv --means-csv --json --plot',
}

/** By reason. A command without options stands for all of them. */
export const harmless: Record<string, readonly string[]> = {
  'opens no state directory': [
    'install',
    'audit',
    'data',
    'model',
    'aggregate',
    'conformance',
    'simulate',
    'compare',
    'break',
  ],
  'makes state directories of its own, and opens none of a member': ['rehearse', 'demo', 'study rehearse'],
  'only reads a state directory, and needs Python packages; test/pytorch tries it': ['track'],
  'needs a further site; test/unit/study/membership tries it': ['study members'],
  'only reads the stored scores; test/scenarios/e2e/pooled-scores.test.ts tries it': [
    'status --threshold --export --class',
  ],
  'only lists its subcommands': ['study'],
  'means the same as leaving out its opposite': ['study up --no-publish-metrics'],
  'is passed on to each up of a study': [
    'study up --min-count --announce --certificate --budget --epsilon --ledger --no-ledger --trainer-timeout --gpu --outside-proof',
    'study up --stream --no-stream --publish-scores',
  ],
  'writes the same settings at another length': ['init --all-settings'],
  'changes only the format of a log': ['study up --log'],
  'chooses where the same numbers are computed': ['up --gpu --kernels', 'doctor --gpu'],
  'speaks to the local network; test/scenarios/hosts tries it in namespaces': [
    'up --mdns --upnp --admit-anyone',
    'doctor --upnp --admit-anyone',
  ],
  'changes only the messages to other members': ['up --attack --colluders --min-count'],
  'changes only the settings of a new swarm': ['init --rule --learn --round-limit'],
  'changes only the answer of a command that reads': [
    'check --settings --outside-proof --records --trainer --dataset',
    'doctor --announce --dial-only --certificate --rule --outside-proof --no-ledger',
    'status --all',
    'members --all',
    'verify --all --threshold',
    'evaluate --set --batch',
    'predict --set --batch --id --length --seed',
  ],
}
