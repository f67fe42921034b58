/** The errors of daemons. */

import { dirname } from 'node:path'
import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'
import { describeMisses, formatDuration, type MissCause } from '../util/format.ts'
import { medoidCommand } from '../util/shell-command.ts'

export type DaemonProblem =
  | { readonly code: 'SWARM_FILE_EXISTS'; readonly path: string }
  | { readonly code: 'DAEMON_EMPTY_SWARM_FILE' }
  | { readonly code: 'DAEMON_CANNOT_END'; readonly reason: string }
  | { readonly code: 'DAEMON_NO_SCORES'; readonly option: string; readonly reason: string }
  | { readonly code: 'DAEMON_NO_ROUND_LIMIT' }
  | { readonly code: 'DAEMON_MEMBERS_MISSING'; readonly phase: 'ready' | 'done' }
  | { readonly code: 'DAEMON_NOTHING_TO_RUN'; readonly data: string }
  | { readonly code: 'DAEMON_NO_SOUND_MODEL'; readonly path: string }
  | {
      readonly code: 'DAEMON_ANOTHER_SWARM'
      readonly data: string
      readonly stored: string
      readonly given: string
    }
  | {
      readonly code: 'DAEMON_ALREADY_BEGAN'
      readonly data: string
      readonly swarm: string
      readonly run: string
      readonly protocol: string
    }
  | { readonly code: 'DAEMON_FEW_FINAL_MODELS'; readonly received: number }
  | {
      readonly code: 'DAEMON_FINAL_MODELS_DIFFER'
      readonly others: readonly string[]
      /** The members that have saved the most common model. Empty unless they are more than f. */
      readonly takeFrom: readonly string[]
    }
  | { readonly code: 'DAEMON_MODEL_UNCONFIRMED'; readonly signers: number; readonly needed: number }
  | { readonly code: 'DAEMON_MODEL_OVERWRITTEN'; readonly path: string }
  | {
      readonly code: 'DAEMON_INTERRUPTED'
      readonly step: number
      readonly steps: number
    }
  | { readonly code: 'DAEMON_LOST_FLOOR'; readonly data: string }
  | { readonly code: 'DAEMON_LOST_MESSAGES'; readonly path: string; readonly reason: string }
  | { readonly code: 'DAEMON_NEW_KEY'; readonly data: string; readonly directories: readonly string[] }
  | { readonly code: 'DAEMON_OLD_STATE'; readonly data: string; readonly from: number }
  | { readonly code: 'DAEMON_BAD_CHANGE'; readonly reason: string }
  | {
      readonly code: 'DAEMON_WEAKER_ROSTER'
      readonly n: number
      readonly f: number
      readonly before: number
      readonly isFold?: boolean
    }
  | { readonly code: 'DAEMON_REMOVED'; readonly data: string; readonly successor: string | undefined }
  | { readonly code: 'DAEMON_KEY_IN_USE'; readonly self: string }
  | {
      readonly code: 'DAEMON_RETURNED'
      readonly step: number
      readonly missed: number
      readonly isEstimate?: boolean
    }
  | { readonly code: 'DAEMON_ROUNDS_LOST'; readonly first: number; readonly last: number }
  | {
      readonly code: 'DAEMON_NEWER_MODEL_UNUSED'
      readonly member: string
      readonly theirStep: number
      readonly modelStep: number
    }
  | {
      readonly code: 'DAEMON_MODELS_DISAGREE'
      readonly step: number
      readonly chosen: readonly string[]
      readonly others: readonly string[]
      readonly copy: string | undefined
    }
  | { readonly code: 'DAEMON_TWO_ROSTERS'; readonly member: string }
  | { readonly code: 'DAEMON_STARTED_WITHOUT'; readonly started: number; readonly needed: number }
  | {
      readonly code: 'DAEMON_FEW_HOLDERS'
      readonly step: number
      readonly holders: readonly string[]
      readonly needed: number
    }
  | { readonly code: 'DAEMON_SKIPPED'; readonly step: number; readonly from: number }
  | { readonly code: 'DAEMON_WRONG_BACKEND'; readonly protocol: string; readonly backend: string }
  | { readonly code: 'DAEMON_NO_LEARNER'; readonly dimension: number }
  | { readonly code: 'DAEMON_MODEL_WITHHELD'; readonly founder: string; readonly seconds: number }
  | { readonly code: 'DAEMON_NO_DATASET' }
  | { readonly code: 'DAEMON_TRAINS_ON_TEST_DATA'; readonly text: string }
  | { readonly code: 'DAEMON_UNFIT_DATA'; readonly path: string; readonly reason: string }
  | { readonly code: 'DAEMON_TOO_LITTLE_MEMORY'; readonly needed: string; readonly found: string }
  | {
      readonly code: 'DAEMON_TOO_LITTLE_DISK'
      readonly data: string
      readonly needed: string
      readonly found: string
    }
  | { readonly code: 'DAEMON_WRONG_DIMENSION'; readonly found: number; readonly dimension: number }
  | { readonly code: 'DAEMON_NOT_RUNNING'; readonly data: string }
  | { readonly code: 'DAEMON_NO_ANSWER'; readonly data: string; readonly reason: string }
  | {
      readonly code: 'DAEMON_OTHER_FIRST_MODEL'
      readonly found: string
      readonly firstModel: string
      readonly cause?: keyof typeof firstModelRemedies
    }
  | { readonly code: 'DAEMON_OTHER_START'; readonly member: string }
  | { readonly code: 'DAEMON_OTHER_FREEZE'; readonly here: string | undefined; readonly isSigned: boolean }
  | { readonly code: 'DAEMON_OTHER_FACT'; readonly facts: string[]; readonly member: string | undefined }
  | { readonly code: 'DAEMON_OTHER_STATISTICS'; readonly member: string }
  | { readonly code: 'DAEMON_OTHER_SIGNED_MODEL'; readonly members: readonly string[] }
  | { readonly code: 'DAEMON_UNFIT_STATISTICS'; readonly sentence: string }
  | { readonly code: 'DAEMON_OTHER_SOURCE_MODEL'; readonly number: number; readonly reason: string }
  | {
      readonly code: 'DAEMON_OTHER_EXACT_TENSORS'
      readonly own: string | undefined
      readonly signed: string | undefined
    }
  | { readonly code: 'DAEMON_UNFIT_SCRIPT'; readonly reason: string }
  | { readonly code: 'DAEMON_CANNOT_EVALUATE'; readonly peer: string; readonly isListed: boolean }
  | { readonly code: 'DAEMON_OTHER_FROZEN_WEIGHTS'; readonly found: string; readonly frozen: string }
  | {
      readonly code: 'DAEMON_TENSOR_HELD'
      readonly tensors: readonly string[]
      readonly areTables: boolean
      readonly requirement?: string | undefined
    }
  | {
      readonly code: 'DAEMON_MOSTLY_IGNORED'
      readonly ignored: number
      readonly steps: number
      /** Present if the rule has only shortened the updates, which were over this many times the median norm. */
      readonly longFactor?: number
      readonly remedy?: string
    }
  | {
      readonly code: 'DAEMON_MISSED_STEPS'
      /** Undefined for this member. */
      readonly member: string | undefined
      readonly missed: number
      readonly steps: number
      readonly missedBy: Readonly<Partial<Record<MissCause, number>>>
      readonly advice?: string | undefined
    }
  | {
      readonly code: 'DAEMON_SAME_PARTITION'
      readonly member: string
      readonly partition: number
      /** A partition that no member has, and the `MEDOID_MEMBER` that gives it. */
      readonly free: number
      readonly number: number
    }
  | { readonly code: 'DAEMON_OVERTAKEN'; readonly step: number; readonly hasRoundLimit?: boolean }
  | { readonly code: 'DAEMON_MODELS_SPLIT'; readonly rounds: number; readonly others: readonly string[] }
  | { readonly code: 'DAEMON_ROUND_UNFINISHED'; readonly step: number }
  | { readonly code: 'DAEMON_MISSED_END' }
  | { readonly code: 'DAEMON_OVERDUE'; readonly ms: number }
  | {
      readonly code: 'DAEMON_TOO_FAR_BEHIND'
      readonly step: number
      readonly window: number
      readonly theirStep: number
    }
  | {
      readonly code: 'DAEMON_STALLED'
      readonly step: number
      readonly missing: readonly string[]
      /** The number of members that must answer before the step can end. */
      readonly least: number
    }
  | {
      readonly code: 'DAEMON_TOO_FEW_PRESENT'
      readonly role: string
      readonly members: number
      readonly away: number
      /** How many members with this role may be disconnected before the proven guarantee is lost. */
      readonly tolerated: number
      readonly standing: string
    }
  | {
      readonly code: 'DAEMON_UNPROVEN_ROUND'
      readonly step: number
      readonly phase: string
      readonly late: number
    }

export const seedIt =
  'Run the same script, seed its model (by torch.manual_seed(0) in PyTorch, by a seed above 0 for each initializer in TensorFlow.js), and load no checkpoint.'

const sameBits =
  'Even a seeded model can differ between backends, devices and library versions, above all with the orthogonal initializer of recurrent layers. In that case, save the untrained model once, and let every script load that file before join.'

const firstModelRemedies = {
  shapes:
    "Its tensors have other names or shapes, or another order. Run the founder's script, with the same versions of its libraries. If sites build or load a model of Keras or TensorFlow.js in different ways, all must pass stable_names=True or stableNames: true to join.",
  values: `This swarm's settings come from an earlier release, so nobody sends that model. ${seedIt} ${sameBits}`,
  private: `A private swarm does not send a script's model, which may have seen records. ${seedIt} ${sameBits} Outside a study, the founder can instead name public weights in the setting weights.`,
  evaluators: `This swarm does not send a script's model, which may have seen the samples of a member that only evaluates. ${seedIt} The model must not depend on data or on a checkpoint. ${sameBits}`,
  lost: 'No other member has that model. Restore first-model.bin in the state directory, or found a new swarm with firstModel: any.',
}

export const daemonSentences: Sentences<DaemonProblem> = {
  /** `medoid init` does not overwrite files. */
  SWARM_FILE_EXISTS: ({ path }) => `${path} already exists. Remove it, or choose another name.`,
  /**
   * The swarm file has no settings.
   *
   * Nothing is proven for the defaults.
   */
  DAEMON_EMPTY_SWARM_FILE: () => 'The swarm file is empty. Remove it, and write one with medoid init.',
  /** The state directory has no swarm to continue. */
  DAEMON_NOTHING_TO_RUN: ({ data }) =>
    `${data} has no swarm to continue, because swarm.json is missing. Found one with --swarm FILE, or join one: ${medoidCommand('up', '--data', data, '--join', 'ADDRESS')}`,
  /** The run cannot end early, or its end is decided already. */
  DAEMON_CANNOT_END: ({ reason }) =>
    `The vote on the end of the run has no effect: ${printable(reason, 4096)}.`,
  /** This swarm has no round limit to vote on. */
  DAEMON_NO_ROUND_LIMIT: () =>
    `This swarm has no round limit to vote on. That needs f > 0, and either commitments or LEARN with synchrony.timetable or synchrony.roundLimitMs. To give slow members more time, run: ${medoidCommand('members', 'patience', 'TIME')}`,
  /** The checkpoint is damaged, and at most f others have a trained model. */
  DAEMON_NO_SOUND_MODEL: ({ path }) =>
    `The checkpoint ${path} is damaged, and too few other members have a trained model. Restore checkpoint.safetensors from a backup, or move the damaged file out of its directory to train on from the initial model. To start a new swarm from model.safetensors: ${medoidCommand('init', 'next.yaml', '--from', dirname(path))}`,
  /** The state directory belongs to another swarm. */
  DAEMON_ANOTHER_SWARM: ({ data, stored, given }) =>
    `The member in ${data} belongs to swarm ${stored}, not of ${given}. Choose another directory with --data. To add rounds to its run: ${medoidCommand('up', '--data', data, '--rounds', 'N')}`,
  /** The protocol [does not let restarted members rejoin](src/daemon/recovery/README.md). */
  DAEMON_ALREADY_BEGAN: ({ data, swarm, run, protocol }) =>
    `The member in ${data} already took part in run ${run} of swarm ${swarm}, and the protocol ${protocol} cannot take back a member that was away. Found or join a new swarm from a new directory with --data.`,
  /** Warning: The member got only 2f final models. If another member's is better, copy it. */
  DAEMON_FEW_FINAL_MODELS: ({ received }) =>
    `This member missed the last round, and only ${received} members sent their final model. If an attacker is among them, the model of this member may be outdated. Compare its accuracy with that of another member.`,
  /**
   * Warning: Under LEARN, members have signed different final models. Use the most common one.
   *
   * A member was cut off or stalled until the others had finished, or attacks.
   */
  DAEMON_FINAL_MODELS_DIFFER: ({ others, takeFrom }) =>
    `This member has ended with another model than ${others.join(', ')}. ${takeFrom.length > 0 ? `All members should use the model of ${takeFrom.join(', ')}.` : 'No model has more than f signers.'} medoid verify shows who has signed which, and accepts a model that enough members vouch for.`,
  /** Warning: Under LEARN, too few members have signed this member's final model. The others may have another one. */
  DAEMON_MODEL_UNCONFIRMED: ({ signers, needed }) =>
    `The others may have ended with another model: that of this member has ${signers} of the ${needed} signatures that it needs. To compare the models, start this member and another finished member again at the same time.`,
  /**
   * Warning: A script has replaced `model.safetensors`.
   *
   * `save_pretrained` does that, for example. The next `medoid up` restores the file, and keeps the script's.
   */
  DAEMON_MODEL_OVERWRITTEN: ({ path }) =>
    `The script has saved its own file over ${path}, so that may not be the swarm's model. Let the script use another name or a subfolder, and run medoid up again to restore the file.`,
  /** Warning: `--publish-scores` or `--publish-own` has nothing to publish. The member still gets the results of the others. */
  DAEMON_NO_SCORES: ({ option, reason }) => `${option} publishes nothing, because ${reason}.`,
  /** Warning: The member was stopped early. Its script's `AbortedError` is expected. */
  DAEMON_INTERRUPTED: ({ step, steps }) =>
    `This member was stopped after round ${step} of ${steps}${step < steps ? '' : ', before the members had agreed on the final model'}, so its script gets no final model. Start the member again to finish the run.`,
  /** Warning: `floor.json` is lost, so the member only listens at first. */
  DAEMON_LOST_FLOOR: ({ data }) =>
    `${data}/floor.json is missing or damaged, so this member does not know which rounds it took part in. It listens, and takes part again when another member shows it one of its own messages. If none can, the others must replace it, or found a new swarm if too few are left for a vote. To be replaced, join from a new directory and ask them to run: ${medoidCommand('members', 'replace', 'OLD', 'NEW')}`,
  /** The member cannot read its earlier messages, so it publishes nothing. */
  DAEMON_LOST_MESSAGES: ({ path, reason }) =>
    `Cannot read ${path}: ${printable(reason)}. Without it this member could contradict its earlier messages, and the others would blame it. Make the file readable or restore it. If it is lost, join from a new directory and ask the members to run: ${medoidCommand('members', 'replace', 'OLD', 'NEW')}`,
  /** Warning: This member gets a new state directory and key. */
  DAEMON_NEW_KEY: ({ data, directories }) =>
    `This member gets a new key in ${data}, because the runs in ${directories.join(', ')} are other runs: the swarm, its settings or the script's model differ. To resume one, name its directory with --data. To keep its peer id in a new run, copy its identity.key or medoid-key.txt to a new directory and name that with --data.`,
  /**
   * Warning: The state directory is outdated. Unless you restored a backup, stop the other process that uses this key.
   */
  DAEMON_OLD_STATE: ({ data, from }) =>
    `${data} is older than the messages that other members have from this member. It was probably restored from a copy, or has lost files. This member publishes nothing before round ${from}. The others can give it the shared model, but not a script's local tensors or the model of --best: if these come from a copy too, they lack the later rounds.`,
  /** The roster cannot be changed in this way. */
  DAEMON_BAD_CHANGE: ({ reason }) =>
    `Cannot change the roster: ${printable(reason)}. To see the members and the open votes, run: ${medoidCommand('members')}`,
  /** After a change the swarm would tolerate fewer attackers. */
  DAEMON_WEAKER_ROSTER: ({ n, f, before, isFold }) =>
    `After this change ${f} of ${n} members may attack${isFold ? ' in a fold' : ''}, instead of ${before}. Replace the member, or make the change anyway with --outside-proof.`,
  /** The members have removed or replaced this member. */
  DAEMON_REMOVED: ({ data, successor }) =>
    `The members have ${successor === undefined ? 'removed this member' : `replaced this member by ${successor}`}. Its files stay in ${data}. To take part again, join from a new directory with --data.`,
  /**
   * An older process takes part with this member's key.
   *
   * More than f members are connected to it.
   */
  DAEMON_KEY_IN_USE: ({ self }) =>
    `Another process already takes part with the key of ${self}. Stop that process before you start this one. If it is not yours, the key was stolen: ask the members to run ${medoidCommand('members', 'replace', self, 'NEW')}`,
  /** Warning: After an absence, the member takes part again. If it still misses that round, a later line gives the cause. */
  DAEMON_RETURNED: ({ step, missed, isEstimate }) =>
    `This member takes part again from round ${step} on, with ${missed > 0 ? 'the model of the others' : 'the last model that it has'}.${isEstimate ? ' It could not download their latest model, and approaches it from their updates.' : ''}`,
  /** Warning: The swarm resumes from an older model. A smaller `saveEverySteps` loses fewer rounds. */
  DAEMON_ROUNDS_LOST: ({ first, last }) =>
    `After the restart, the model lacks ${first === last ? `1 round (${first})` : `${last - first + 1} rounds (${first} to ${last})`}: the newest model that enough members hold is ${first > 1 ? `that of round ${first - 1}` : 'the initial one'}. After the run, medoid up --rounds adds more rounds.`,
  /**
   * Warning: A member claims a newer model, which training will replace.
   *
   * That model is over two rounds newer than the swarm's. The member keeps a copy of it.
   */
  DAEMON_NEWER_MODEL_UNUSED: ({ member, theirStep, modelStep }) =>
    `${member} says that it holds the model of round ${theirStep}, but too few members confirm that. Training goes on from ${modelStep > 0 ? `round ${modelStep}` : 'the initial model'}, and will replace that model. That member keeps a copy in its state directory, as medoid-replaced-ROUND.safetensors.`,
  /**
   * Warning: Two groups hold different models of one round, and all adopt one.
   *
   * Each group has more than f members.
   */
  DAEMON_MODELS_DISAGREE: ({ step, chosen, others, copy }) =>
    `The members hold different models of round ${step}. Training goes on from that of ${chosen.join(', ')}, and not from that of ${others.join(', ')}.${copy ? ` This member's checkpoint is kept as ${copy}.` : ''} If the metrics drop, the chosen model was damaged: stop all members, and give each a kept copy as its checkpoint.safetensors.`,
  /** Warning: For three rounds, over f members have had other models than this one. */
  DAEMON_MODELS_SPLIT: ({ rounds, others }) =>
    `For ${rounds} rounds, this member has had another model than ${others.join(', ')}. Probably an update has reached only some members in time, because of a bad link or an attack. Later rounds and the closing agreement narrow the gap. If medoid status shows a member that keeps missing rounds at only some sites, check its link, or vote to remove it.`,
  /**
   * Warning: The run has started without this member.
   *
   * It reaches at most f of the others.
   */
  DAEMON_STARTED_WITHOUT: ({ started, needed }) =>
    `The run has started without this member, which needs ${needed} of its members and reaches ${started}. If medoid status says "finished" at other members, start ${needed} of them again with medoid up, and leave this member running: it then receives the final model. Otherwise check the connections with medoid doctor.`,
  /** Warning: A member names another roster of the same swarm. */
  DAEMON_TWO_ROSTERS: ({ member }) =>
    `${member} names another roster of this swarm, so the two members cannot train together. The founder may have signed two: warn the other sites. A member that is left out deletes swarm.json in its state directory, and joins through a member other than the founder.`,
  /** Warning: A continued run waits until f + 1 members offer the same earlier model. */
  DAEMON_FEW_HOLDERS: ({ step, holders, needed }) =>
    `This member needs the model of round ${step} from ${needed} members whose copies agree. So far ${holders.length > 0 ? `these hold one: ${holders.join(', ')}` : 'none holds one'}. If the others have lost theirs, start a new swarm with medoid init --from and a directory that has the model.`,
  /** Warning: Too many members were away, so all skip to a later round. */
  DAEMON_SKIPPED: ({ step, from }) =>
    `Round ${step} cannot end, because too many members rejoin only in a later round. The swarm ${from > step ? `goes on at round ${from}` : 'repeats it'}.`,
  /** DRACO and BTARD [need the wasm backend](src/protocols/papers/draco/README.md). */
  DAEMON_WRONG_BACKEND: ({ protocol, backend }) =>
    `Under ${protocol} members compare gradients bit by bit, and the backend ${backend} is not bit-identical to wasm, which all members use. Leave out --backend, or set it to wasm.`,
  /** The swarm needs this member's `--trainer` or own learner. */
  DAEMON_NO_LEARNER: ({ dimension }) =>
    `The swarm trains a model of ${dimension} parameters that medoid does not have. Pass --trainer at every start of this member, or start it from a program that gives runDaemon a learner. A new swarm may name an ONNX file or a built-in model instead.`,
  /** No member sent the swarm's ONNX file in time. */
  DAEMON_MODEL_WITHHELD: ({ founder, seconds }) =>
    `No member sent the model file within ${seconds} s. The founder ${founder} has the file, but withholds it or cannot be reached. Ask the founder, and then start this member again with the same command.`,
  /** Warning: This member has only test data, and trains on them. */
  DAEMON_TRAINS_ON_TEST_DATA: ({ text }) => text,
  /** The swarm needs this member's `--dataset`. */
  DAEMON_NO_DATASET: () =>
    "This swarm trains on the members' own data. Name the file or directory with yours: --dataset PATH.",
  /** This member's data do not fit the swarm. Run `medoid data`. */
  DAEMON_UNFIT_DATA: ({ path, reason }) =>
    `The data in ${printable(path)} cannot be used for training. ${printable(reason, 400)}`,
  /** The model needs more memory. */
  DAEMON_TOO_LITTLE_MEMORY: ({ needed, found }) =>
    `The model needs at least ${needed} of memory, and this machine, container or job has ${found}. Get more memory, or train a smaller model.`,
  /** The model needs more disk space. */
  DAEMON_TOO_LITTLE_DISK: ({ data, needed, found }) =>
    `The files of the model need ${needed}, and the disk of ${data} has ${found} left. Make room, or choose a directory on another disk with --data.`,
  /** The learner's number of parameters is not the swarm's. */
  DAEMON_WRONG_DIMENSION: ({ found, dimension }) =>
    `The learner has ${found} parameters and the swarm's model has ${dimension}. Use the same model everywhere, and set model to its number of parameters.`,
  /**
   * This member's script starts from another model than the founder's.
   *
   * It has other tensors, or other values in a swarm that does not send its initial model.
   */
  DAEMON_OTHER_FIRST_MODEL: ({ found, firstModel, cause = 'values' }) =>
    `This member's trainer starts from another model (${found.slice(0, 16)}) than the swarm (${firstModel.slice(0, 16)}). ${firstModelRemedies[cause]}`,
  /** Warning: Another member's own learner has another [initial model](docs/guides/library.md). */
  DAEMON_OTHER_START: ({ member }) =>
    `${member} has another initial model than this member, so honest updates may be left out. Build all learners from one seed.`,
  /** Warning: A member reports other common statistics. */
  DAEMON_OTHER_STATISTICS: ({ member }) =>
    `${member} reports other common statistics than this member has, so the same weights may mean different things. The member that differs from most others must stop, move medoid-statistics.json out of its state directory, and start again.`,
  /** The founder has signed two models for one swarm. */
  DAEMON_OTHER_SIGNED_MODEL: ({ members }) =>
    `The founder has signed another model for ${members.join(', ')} than for this member, so they cannot train together. Ask the founder why, and found the swarm again.`,
  /**
   * Warning: A column is left out, or stays huge after scaling. Compare its units.
   *
   * Or scale the column by public values.
   */
  DAEMON_UNFIT_STATISTICS: ({ sentence }) => sentence,
  /** The initial model is not confirmed as the result of the run in `--from`. */
  DAEMON_OTHER_SOURCE_MODEL: ({ number, reason }) =>
    `This site cannot confirm that the first model is the final model of run ${number}: ${reason}. Compare the sites' copies with medoid verify, and queue the run again.`,
  /** This member's script has other `exact` tensors than the founder's. */
  DAEMON_OTHER_EXACT_TENSORS: ({ own = '', signed = '' }) =>
    `This script's exact tensors are [${printable(own, 256)}], but the swarm's are [${printable(signed, 256)}]. Give medoid.join the same argument exact at every site. To change it, start a new swarm.`,
  /**
   * The script's tensors or statistics do not fit the swarm.
   *
   * It exchanges no parameter, or its local tensors or common statistics do not fit.
   */
  DAEMON_UNFIT_SCRIPT: ({ reason }) => `The script does not fit this swarm: ${reason}.`,
  /** The swarm would train despite `--evaluate-only`, or an evaluator's script has no `evaluate`. */
  DAEMON_CANNOT_EVALUATE: ({ peer, isListed }) =>
    isListed
      ? 'This member only evaluates, but its script cannot. Pass a function evaluate to medoid.join.'
      : `This swarm would train on this member's data. Ask the founder for a swarm without privacy that counts this member in n, and has membership.evaluators: [${peer}]`,
  /**
   * This member's script passes other `facts` than the founder's.
   *
   * A difference from another member's script is only a warning.
   */
  DAEMON_OTHER_FACT: ({ facts, member }) =>
    `This member's script and ${member ? `that of ${member}` : 'the one that founded the swarm'} differ in the ${facts.length > 1 ? 'facts' : 'fact'} ${printable(facts.join(', '), 1024)}. So the same weights may mean different things. Either script may be the wrong one: agree on the values and their order. medoid shows only the beginning of a long value, so compare the whole values, also the encoding of accents.${facts.some((fact) => fact.startsWith('"pipeline step')) ? " Fit a Pipeline's preprocessing once, and give every member that file (docs/guides/frameworks.md)." : ''}${member ? '' : " If the founder's must change, it founds a new swarm, with another --data."}`,
  /** This member's [`freeze_batch_norm`](docs/guides/scripts.md) differs from the founder's. */
  DAEMON_OTHER_FREEZE: ({ here, isSigned }) => {
    const own = here === undefined ? 'no freeze_batch_norm' : `freeze_batch_norm=${printable(here, 40)}`
    return isSigned
      ? `This member's script has ${own}, unlike the one that founded the swarm. All members must freeze BatchNorm in the same round. Pass the founder's value to medoid.join.`
      : `This member's script has ${own}, but the swarm's settings lack it. Remove it, or found a new swarm with it: with a new file from medoid init --script, and another --data.`
  },
  /** This member's script has other frozen weights than the founder's. */
  DAEMON_OTHER_FROZEN_WEIGHTS: ({ found, frozen }) =>
    `This member's trainer has other frozen weights (${found.slice(0, 16)}) than the founder's (${frozen.slice(0, 16)}). They are not exchanged, so load the same checkpoint, in the same precision, at every member. Name frozen tensors with random values in the option exchange of medoid.join.`,
  /** Warning: The rule removes most of this member's change to [some tensors](src/gar/README.md#embedding-tables). */
  DAEMON_TENSOR_HELD: ({ tensors, areTables, requirement }) =>
    `The rule removed most of this member's change to ${tensors.slice(0, 8).join(', ')}${tensors.length > 8 ? ' and more' : ''} in three rounds in a row, because too few other members move the same values. ${areTables ? 'The others change this table far less, so the clamp allows only small changes, and these rows learn slowly or not at all' : `To share such rows, found a new swarm with ${requirement ? `${requirement}, and ` : ''}lookupTables: ${JSON.stringify(tensors.slice(0, 8))} in its file`}. Scripts can instead keep a tensor at each site, with the argument local of medoid.join.`,
  /**
   * Warning: The rule mostly ignores or shortens this member's updates. That can happen to the most unusual or the
   * largest honest member, which then [needs a personalised model](docs/guides/differing-sites.md).
   *
   * The updates got little or no weight in over two thirds of at least 10 rounds, not counting LEARN's routine drops,
   * or in nearly all of at least 15. Under LEARN, drops [that another member may have
   * caused](docs/guides/monitoring.md#find-a-sites-mistake) do not count. Or the rule shortened at least five updates
   * with over twice the median norm, in most of the last 30 rounds.
   *
   * A robust rule must drop up to f members. A site with one class can get this warning too.
   */
  DAEMON_MOSTLY_IGNORED: ({ ignored, steps, longFactor, remedy }) =>
    [
      longFactor === undefined
        ? `The rule gave this member's update little or no weight in ${ignored} of ${steps} rounds, so its data hardly shape the model.`
        : `The rule shortened this member's update in ${ignored} of the last ${steps} rounds, because it had over ${longFactor} times the median norm. So the global model learns little from this site's data, and may serve it worse than training alone.`,
      ...(remedy === undefined ? [] : [remedy]),
      'A mistake or an attack can also cause this, so compare labels, units and learning rate with the other members.',
    ].join(' '),
  /**
   * Warning: A member missed at least a tenth of the rounds.
   *
   * This is reported at the end. A single missed round suffices only in a run of one or two.
   */
  DAEMON_MISSED_STEPS: ({ member, missed, steps, missedBy, advice }) =>
    `${member === undefined ? 'This member' : `The member ${member}`} missed ${missed} of ${steps} rounds: ${describeMisses(missedBy)}.${advice ? ` ${advice}` : ''}`,
  /** Warning: Another member has chosen this member's partition, by `MEDOID_MEMBER`. */
  DAEMON_SAME_PARTITION: ({ member, partition, free, number }) =>
    `This member's script has the partition ${partition}, which the member ${member} has chosen by MEDOID_MEMBER, and no member has the partition ${free}. If the scripts divide a data set by medoid.partition, start this member again with MEDOID_MEMBER=${number}.`,
  /** Warning: After [SIGUSR2](src/daemon/recovery/README.md), the round did not end in time. */
  DAEMON_ROUND_UNFINISHED: ({ step }) =>
    `This member stops before round ${step} has ended, so the others may go on without its update. Start it again soon.`,
  /** Warning: This member's training has exceeded the round limit. */
  DAEMON_OVERDUE: ({ ms }) =>
    `This member has trained or evaluated for more than ${formatDuration(ms)} in one round, so the others wait for it only if they lack a quorum. Check whether the training hangs. If it needs that long, members can vote to wait longer: ${voteToWaitLonger(true)}`,
  /** Warning: The others finished a round while this member was still training. */
  DAEMON_OVERTAKEN: ({ step, hasRoundLimit = false }) =>
    `The others finished round ${step} while the trainer was still working or restarting. Until it answers, this member goes on with the others and adds nothing to their rounds. Members can vote to wait longer: ${voteToWaitLonger(hasRoundLimit)}`,
  /** No daemon runs in this state directory. */
  DAEMON_NOT_RUNNING: ({ data }) =>
    `No daemon runs in ${data}. A daemon ends when its model is trained: medoid open shows finished runs. medoid up continues a stopped run, and --data names another directory.`,
  /**
   * The member's control socket does not answer.
   *
   * That also happens if the member runs on another machine.
   */
  DAEMON_NO_ANSWER: ({ data, reason }) => `The daemon in ${data} does not answer: ${reason}. See its log.`,
  /**
   * This member cannot catch up. If it was only slow, raise `limits.window` next time.
   *
   * More than f members are ahead by more than the window, and the protocol cannot take back a member that was away.
   */
  DAEMON_TOO_FAR_BEHIND: ({ step, window, theirStep }) =>
    `This member is at round ${step} and the others are at round ${theirStep}. Members keep messages for ${window} rounds, so it cannot catch up. The swarm goes on without it.`,
  /**
   * The others have left, so this member lacks the final model. A finished member can send it.
   *
   * Under `synchrony.timetable`, more than f members have said that they have finished.
   */
  DAEMON_MISSED_END: () =>
    'The other members have left, and have probably finished the run without this member. Start this member again. Then start a member at which medoid status says "finished", and it sends the final model. If none has finished, start all, and the run goes on.',
  /** Warning: This member starts or finishes without late members. */
  DAEMON_MEMBERS_MISSING: ({ phase }) =>
    `The wait is over, and not all members are ${phase}; going on without them. ${phase === 'done' ? 'The result may lack their metrics and signatures. ' : ''}Ask their operators to check their logs.`,
  /**
   * Warning: Too few members answer, so [training pauses](docs/guides/outages.md). If one has moved, pass its new
   * address.
   */
  DAEMON_STALLED: ({ step, missing, least }) =>
    `Round ${step} is stalled: fewer than ${least} members answer. ${missing.length === 0 ? '' : `Missing: ${missing.join(', ')}. `}Training resumes when they return.`,
  /** Warning: More members are disconnected than the proof allows. */
  DAEMON_TOO_FEW_PRESENT: ({ role, members, away, tolerated }) =>
    `${away} of ${members} ${role === 'peer' ? 'member' : role}s are disconnected, and at most ${tolerated} may be. Ask their operators to check their daemons and their networks. The proof does not hold until ${away - tolerated} of them ${away - tolerated === 1 ? 'is' : 'are'} back.`,
  /** Warning: An exchange missed too many members for the proof. Raise `synchrony.deadlineMs` or `synchrony.late`. */
  DAEMON_UNPROVEN_ROUND: ({ step, phase, late }) =>
    `Round ${step} went on without the ${phase}s of ${late} late ${late === 1 ? 'member' : 'members'}. That is normal while a member joins or restarts. If it keeps happening, medoid status shows which member misses rounds, and why. The proof covers this exchange only if late members, absent members and attackers together are at most f, which this member cannot check.`,
}

export const daemonError = createErrorFactory(daemonSentences)

export function voteToWaitLonger(hasRoundLimit: boolean): string {
  return medoidCommand('members', ...(hasRoundLimit ? ['round-limit', 'TIME'] : ['patience', '1h']))
}
