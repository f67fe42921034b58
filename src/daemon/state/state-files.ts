/** The table of a state directory. The manual's table is written from it. A name without a row belongs to the user. */

import { existsSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { isPresent } from './damage/unreadable-file.ts'

/**
 * - `doctor`: it decides whether a peer may start, so the trial start gets it.
 * - `rounds`: it belongs to a run's result, which is kept when another run begins.
 * - `from`: it belongs to the member, who takes it into a new swarm.
 * - `rehearse`: it is handed out with the model. A key must never be.
 */
export type Copier = 'doctor' | 'rounds' | 'from' | 'rehearse'

export interface StateFile {
  /** Markdown, whose links give paths from the repository's root. */
  readonly about: string
  readonly copiedBy?: readonly Copier[]
  /** It is large, and is replaced but never changed in place. So a link can stand for a copy. */
  readonly isLinked?: true
  /** Set for a folder: the file in it that tells it from a user's folder with such a name. */
  readonly holds?: string
}

const result = ['rounds', 'rehearse'] as const

/** In a name, `*` stands for any text. A new name must begin with `medoid-`, which no script would choose. */
export const stateFiles = {
  'format.json': {
    about: 'the format version of all these files. medoid refuses a newer one',
    copiedBy: ['doctor', 'rehearse'],
  },
  'identity.key': {
    about:
      "the member's private Ed25519 key, which is its identity. **Back it up.** medoid never overwrites it, and refuses it if other users can read it",
    copiedBy: ['doctor'],
  },
  'medoid-key.txt': {
    about:
      'in place of `identity.key` if the directory lies under the working directory: the path of [the key](docs/guides/networks-and-services.md#where-the-key-lies). It is no secret, and a copy gives another directory on this machine the same identity',
    copiedBy: ['doctor'],
  },
  '.gitignore': {
    about: 'keeps [secrets](#git-and-npm) out of git, npm and Yarn. medoid only appends to it',
  },
  '.npmignore': { about: 'if you have this file, medoid appends the same lines to it' },
  'model.safetensors': {
    about: 'the model. Its metadata has the swarm, step and seed',
    copiedBy: result,
  },
  'model.onnx': { about: 'the model in ONNX format; absent with `--trainer`', copiedBy: result },
  'agreed.safetensors': {
    about: 'with batch normalisation: the model that [all members vouch for](docs/guides/models.md)',
    copiedBy: result,
  },
  'agreed.onnx': { about: '`agreed.safetensors` in ONNX format', copiedBy: result },
  'own.safetensors': {
    about: 'the [personalised model](docs/guides/models.md)',
    copiedBy: result,
  },
  'own.onnx': { about: 'the personalised model in ONNX format', copiedBy: result },
  'local.safetensors': {
    about: "a script's tensors under `local=`. Only their own swarm and its continuations use them",
    copiedBy: ['from', ...result],
  },
  'medoid-local.safetensors': {
    about: 'alternative name, used if the script has a `local.safetensors` of its own',
    copiedBy: ['from', ...result],
  },
  'medoid-local-from.json': {
    about: 'the swarm whose local tensors `--from` has taken over, or `--rounds` after a missed run',
  },
  'medoid-local-stale': { about: 'empty; marks local tensors that lack a training', copiedBy: ['from'] },
  'medoid-source.json': { about: 'in a study: the run that `--from` names' },
  'medoid-past-runs.json': { about: 'in a study: what this site signs about the earlier runs' },
  'medoid-unfinished.safetensors': { about: 'in a study: the model that a fetched final model has replaced' },
  'local-*.safetensors': {
    about: 'earlier local tensors that were damaged, or did not fit the script or the swarm',
    copiedBy: ['rehearse'],
  },
  'calibration.json': {
    about: "the member's own [class frequencies](docs/guides/models.md)",
    copiedBy: result,
  },
  'medoid-statistics.json': {
    about:
      "a script's [common statistics](docs/reference/PYTHON.md#medoidcommon_statistics): `columns`, `mean` and `std`",
    copiedBy: result,
  },
  'medoid-statistics.json.*.sent': {
    about: "this member's messages in the agreement on the common statistics",
  },
  'medoid-statistics-tensors.json': {
    about:
      'in a run of 0.13.0 or earlier: the exchanged tensors that the script computes from the common statistics',
  },
  'medoid-first-statistics.json': { about: 'at the founder: the statistics that came with `weights`' },
  'record.json': {
    about: "the members' [signed record](docs/guides/models.md) of the finished run",
    copiedBy: result,
  },
  'journal.json': {
    about: "this member's observations, from which it writes its part of the signed record",
    copiedBy: ['rounds'],
  },
  'medoid-scores.json': {
    about:
      "the members' [grouped scores](docs/guides/monitoring.md#one-roc-curve-for-all-sites). It also keeps this member from publishing twice. In a rehearsal, it has each test case's label and scores",
    copiedBy: ['rounds'],
  },
  'best-*': {
    about: 'the model of the [best round](docs/guides/models.md) by a metric',
    copiedBy: ['rehearse'],
    holds: 'best.json',
  },
  'round-*': {
    about: 'the result of a run that was [continued](docs/guides/swarms.md) after this round',
    holds: 'swarm.json',
  },
  'earlier-*': { about: 'models and records that were here when a new swarm began', copiedBy: ['rehearse'] },
  'checkpoint.safetensors': {
    about:
      "the model as one vector, and the server optimiser's state, from which the member continues after a restart",
    copiedBy: ['doctor'],
    isLinked: true,
  },
  'swarm.json': {
    about:
      "the signed swarm document, the signed roster and the members' addresses. With it `medoid up` returns to the swarm",
    copiedBy: ['doctor', 'rounds'],
  },
  'changes.json': {
    about: 'the changes of the roster, and those that this member votes for',
    copiedBy: ['doctor', 'rounds'],
  },
  'names.json': {
    about: "the members' [names](docs/guides/swarms.md), with their signatures",
    copiedBy: ['doctor', 'from', ...result],
  },
  'patience.json': {
    about: 'the vote on [how long to wait](docs/guides/outages.md)',
  },
  'medoid-attendance.json': {
    about: 'how long this member has waited for [absent members](docs/guides/swarms.md), and who they were',
  },
  'medoid-pace.json': { about: 'the time of a round, for waiting after a restart' },
  'findings.json': { about: 'the [findings](docs/guides/monitoring.md) of the run' },
  'medoid-findings.json': { about: 'alternative name, used if you have a `findings.json` of your own' },
  'end.json': { about: 'the vote to [end the run early](docs/guides/swarms.md)' },
  'floor.json': {
    about:
      'a round after which the member has published nothing. It keeps a restarted member from [signing a round twice](src/README.md)',
  },
  'medoid-round.json': {
    about: 'the [saved round](src/daemon/recovery/README.md), with its small messages',
  },
  'medoid-round-*.bin': { about: 'its updates and other large messages' },
  'medoid-round-positions.safetensors': { about: "all members' positions" },
  'medoid-round-local.safetensors': { about: 'the local tensors before that round' },
  'medoid-round-rule.safetensors': { about: "the rule's state before that round" },
  'addresses.json': {
    about: 'the latest addresses of the members, and those of `--join`',
    copiedBy: ['doctor'],
  },
  'medoid-addresses.json': {
    about: 'alternative name, used if you have an `addresses.json` of your own',
    copiedBy: ['doctor'],
  },
  'member-ips.json': { about: 'the IP address from which each member last connected' },
  'options.json': {
    about: '[some options](docs/guides/outages.md) of the last `medoid up`',
    copiedBy: ['doctor'],
  },
  'medoid-defaults.json': {
    about: 'at the founder: the values that the run has for the settings that its swarm file omits',
    copiedBy: ['doctor'],
  },
  'privacy.json': {
    about:
      "in a [private swarm](docs/guides/privacy.md): the path of the privacy ledger, and the member's own limits",
    copiedBy: ['doctor', 'from'],
  },
  'privacy.ledger': { about: "the ledger of a private swarm on the demo's data" },
  'privacy.ledger.lock': { about: 'empty; locked while the ledger is in use' },
  'medoid-withheld-*': { about: 'beside a ledger: marks a round that is paid for, but not sent' },
  'isolated-records': {
    about: 'empty; marks a private run that [reads each record on its own](docs/guides/data.md)',
    copiedBy: ['doctor'],
  },
  'first-model.onnx': { about: 'the initial model of the run, if members get it as a file' },
  'first-model.bin': {
    about: 'the initial model of a script, as one vector',
    copiedBy: ['doctor'],
    isLinked: true,
  },
  'medoid-first-model.bin': { about: 'the initial model of an own learner, as one vector' },
  'trial-model.onnx': { about: 'the initial model while the founder tests it' },
  'medoid-rule.safetensors': {
    about: 'the state of a [stateful rule](docs/guides/attacks.md), such as `history`',
  },
  'medoid-schedules.json': { about: "how far a script's learning-rate schedulers have advanced" },
  'flower-state.pb': {
    about: 'the `context.state` of a [Flower app](docs/guides/frameworks.md)',
    copiedBy: ['rehearse'],
  },
  'flower-partition': {
    about: 'the data partition on which the Flower app has trained',
    copiedBy: ['rehearse'],
  },
  'medoid-kept-*': {
    about: 'a file of yours, or a damaged one, that had a reserved name',
    copiedBy: ['rehearse'],
  },
  'medoid-replaced-*': {
    about:
      'a checkpoint that another model has replaced (`DAEMON_MODELS_DISAGREE`, `DAEMON_NEWER_MODEL_UNUSED`)',
  },
  'medoid-damaged-*': { about: 'a [damaged file](#damaged-files) that medoid has set aside' },
  'medoid-*.crc32': { about: 'the checksum of a file whose bytes must be equal at all members' },
  'script-left': { about: 'empty; marks a script that went on after a `break`' },
  'overwritten-*': {
    about: "from an earlier release: copies of a script's files that it overwrote while it trained alone",
  },
  'medoid-started.json': {
    about: "the time of the script's first start, by which medoid distinguishes its outputs from its inputs",
  },
  'medoid-samples.json': { about: 'the `samples` with which the script has trained in the swarm' },
  'medoid-backup-*': {
    about:
      "from an earlier release: backups of a script's files from a baseline that was killed (`MODEL_TRAINER_OLD_BACKUP`)",
  },
  'medoid-provisional.json': {
    about:
      'from an earlier release: the files that a script created before it knew its partition and the common statistics',
  },
  'medoid-first-start-*': {
    about:
      'from an earlier release: files that a script created before it knew its partition or the common statistics. medoid does not need them',
  },
  'medoid-second-run-*': {
    about:
      'from an earlier release: the versions of files that a script wrote outside the swarm. They are never private',
  },
  'data-facts.json': {
    about: 'the [facts about the data](docs/guides/data.md) that all members share',
  },
  'data-facts.json.*.sent': { about: "this member's messages in the agreement on these facts" },
  'medoid.log*': { about: '[the log](docs/guides/monitoring.md)' },
  'runs.sqlite*': {
    about: 'the curves and the last status, for [the dashboard](docs/guides/monitoring.md)',
  },
  'page.json': { about: "the dashboard's port and token" },
  '.in-use': {
    about:
      'empty. A running daemon keeps it locked, so that no second one uses the directory. This also works between containers with a common volume, and on network disks that support locks (NFS with its lock service, SMB)',
  },
  lock: { about: 'while the daemon runs: its process id, its host and the path of its control socket' },
  'control.sock': {
    about:
      'while the daemon runs: the socket for `medoid status`. If this path is too long, or the disk has no sockets, it is in a temporary directory',
  },
  '*.tmp': {
    about:
      'a file that is being written, or the spare file of a checkpoint or of positions. The next start removes those of a killed daemon',
  },
  '.replaced-*': { about: 'the previous best round, while medoid replaces it' },
  '.unfinished-*': { about: 'a folder that is being written' },
} as const satisfies Record<string, StateFile>

export type StateFileName = Exclude<keyof typeof stateFiles, `${string}*${string}`>

export const statePath = (data: string, name: StateFileName): string => join(data, name)

/** Returns the row for the entry `name` of the directory `data`; undefined if the entry is the user's. */
export function rowOf(data: string, name: string): StateFile | undefined {
  return Object.entries<StateFile>(stateFiles).find(([pattern, { holds }]) => {
    const [start = '', end] = pattern.split('*')
    const fits = end === undefined ? name === start : name.startsWith(start) && name.endsWith(end)
    return fits && (holds === undefined || existsSync(join(data, name, holds)))
  })?.[1]
}

/** Returns the names of the present files that `copier` takes. */
export function filesFor(copier: Copier, data: string): string[] {
  return Object.entries<StateFile>(stateFiles)
    .filter(([name, { copiedBy }]) => copiedBy?.includes(copier) && isPresent(join(data, name)))
    .map(([name]) => name)
}

/** Whether writing to `path` would replace a file of a state directory or of a kept result, now or at a later start. */
export function isStateFile(path: string): boolean {
  const real = existsSync(path) && statSync(path).isFile() ? realpathSync.native(path) : path
  const [folder, name] = [dirname(real), basename(real)]
  const isNamed = Object.hasOwn(stateFiles, name) || ['runs.sqlite', 'medoid.log', 'best.json'].includes(name)
  return (
    isNamed &&
    ['identity.key', 'medoid-key.txt', 'medoid.log', 'journal.json', 'best.json'].some((mark) =>
      existsSync(join(folder, mark)),
    )
  )
}
