/** The runs behind the README and docs/results.md, in order of importance. */

/** A task of ../robustness/tasks.ts, a method of ../robustness/methods.ts, and an attack or `none`. */
export interface Case {
  readonly task: string
  readonly method: string
  readonly attack: string
}

export interface PlannedRun extends Case {
  readonly seed: number
}

/** No default was chosen with these seeds. Whoever tunes one must use others. */
const freshSeeds = (count: number): number[] => Array.from({ length: count }, (_, i) => 101 + i)

const threeSeeds = freshSeeds(3)
const fiveSeeds = freshSeeds(5)
const tenSeeds = freshSeeds(10)
/** The results of `sizes` depend most on the seed, which chooses the sites' classes. */
const thirtySeeds = freshSeeds(30)
/** The seeds 11 to 13 did far worse than the fresh ones, so the mean is too low rather than too high. */
const satelliteSeeds = [11, 12, 13, ...threeSeeds]

/** Without `view=swarm`, the attacker keeps an honest model under FedAvg, which pulls the others back. */
export const signFlip = 'sign-flip:scale=10,view=swarm'
export const margin = 'margin:claim=huge,samples=all'
export const ascent = 'ascent:claim=huge,samples=all'
export const bestResponse = 'best-response:samples=all'
export const adaptive = 'adaptive:claim=huge,samples=all'
export const switchOff = 'switch-off:claim=huge,samples=all'
export const splitting = `${bestResponse},split=0.4`
export const fewCoordinates = `${bestResponse},coordinates=30,steady=0.9`
/** The attacker takes its gradient at the current model. */
export const withoutLookingAhead = `${bestResponse},ahead=0`
export const twins = 'margin:claim=huge,samples=twins'
export const trueSizes = 'margin:samples=all'
export const lowStatistics = `${margin},buffers=low`
export const oppose = 'oppose:target=all,claim=huge'
/** The closing agreement needs every site that is left during an outage, so an attacker could stall it. */
export const opposeInRounds = `${oppose},until=20`
/** The attackers send the honest mean, which shows how often the trigger works by chance. */
export const noBackdoor = 'bounded-backdoor:scale=0'

/** An attacker that knows of the measuring round aims at the weights, with the statistics of its own batch. */
const inTrainMode = (attack: string) => `${attack},mode=train`
const inBothModes = (attack: string) => [attack, inTrainMode(attack)]

export const strict = 'default agreement.rule=arc>fill>caf>clamp'
export const withBalancedBatches = (method: string): string => `${method} training.batches=auto`

/**
 * Attackers who can predict the batches know each honest update before they commit to their own. A swarm without
 * commitments gives them the same knowledge. LEARN has none anyway.
 */
export const predicted = (method: string): string => `${method} agreement.commitReveal=false`

export const lowIds = 'learn-mda-low-ids'

/** The method without the defences that `init --learn` adds (`withoutDefences` in ../robustness/methods.ts). */
export const undefended = (method: string): string => `${method} edition=3`

/** The rule for models that `init --learn mda` wrote up to 0.12.0. */
export const withMdaOnModels = (method: string): string => `${method} agreement.modelRule=mda`

/** How many members miss the attacker's gradient and its model, and after how many rounds these victims change. */
export type Pattern = readonly [gradient: number, model: number, turn: number]

export const selective = ([gradient, model, turn]: Pattern, rest = 'samples=all'): string =>
  `selective:gradient=${gradient},model=${model},turn=${turn},${rest}`

/** `margin` harms the default rule more than `best-response` does. */
export const selectiveMargin = (pattern: Pattern, samples = 'all'): string =>
  selective(pattern, `search=margin,claim=huge,samples=${samples}`)

/** The worst pattern of `best-response`, with the search of `adaptive`. */
export const selectiveAdaptive = selective([1, 1, 1], 'search=adaptive,samples=all')

/** Each number of victims among four honest members, with and without the model, and with fixed and changing victims. */
export const patterns: readonly Pattern[] = [1, 2, 3].flatMap((victims) =>
  [0, victims].flatMap((model) => [0, 1].map((turn): Pattern => [victims, model, turn])),
)

const oneVictim: Pattern = [1, 0, 0]

/** Whether the journal keeps the learning curve of a run. */
export const isPlotted = ({ task, attack }: Case): boolean => task === 'five-sites' && attack === signFlip

function runs(task: string, methods: string[], attacks: string[], seeds = fiveSeeds): PlannedRun[] {
  return methods.flatMap((method) =>
    attacks.flatMap((attack) => seeds.map((seed) => ({ task, method, attack, seed }))),
  )
}

const both = ['fedavg', 'default']
const learn = ['learn-mda', 'learn-median']

/** The attacks that split the members of `five-sites`: an equivocator, and the worst patterns of `patternRuns`. */
const splitsOfFive: readonly PlannedRun[] = [
  ...runs('five-sites', [lowIds], [splitting], tenSeeds),
  ...runs(
    'five-sites',
    [lowIds],
    patterns.filter(([victims]) => victims === 1).map((one) => selective(one)),
    tenSeeds,
  ),
  ...runs('five-sites', [lowIds], [selectiveAdaptive], tenSeeds),
  ...runs('five-sites', ['learn-median'], [selective([1, 0, 1]), selective([1, 1, 1])], tenSeeds),
  ...runs('five-sites', [predicted('default')], [selectiveMargin(oneVictim)], tenSeeds),
  ...runs('five-sites', ['default'], [selectiveMargin(oneVictim, 'twins')], tenSeeds),
]

export const freshRuns: readonly PlannedRun[] = [
  // The README's table and limits.
  ...runs('five-sites', [...both, ...learn], ['none', signFlip], tenSeeds),
  ...runs(
    'five-sites',
    ['default', 'median'].map(predicted),
    [margin, ascent, bestResponse, adaptive],
    tenSeeds,
  ),
  ...runs('five-sites', [...learn, 'fedavg'], [margin], tenSeeds),
  ...runs('five-sites', ['learn-median', lowIds], [bestResponse], tenSeeds),
  ...runs('five-sites', [lowIds], [adaptive], tenSeeds),
  ...runs('five-sites', [lowIds, 'learn-median', predicted('default')], [switchOff], tenSeeds),
  ...splitsOfFive,
  ...runs('five-sites', ['left-out', 'reference', 'median'], ['none'], tenSeeds),
  ...runs('sizes', [...both, ...both.map(withBalancedBatches)], ['none'], thirtySeeds),
  ...runs('sizes-script', both, ['none']),
  ...runs('sizes-script-balanced', both, ['none']),
  ...runs('hospitals', [...both, 'left-out', 'mda'], ['none']),
  ...runs('hospitals', ['default', 'mda'], ['label-flip', ascent]),

  // Known weaknesses.
  ...runs('slow-site', ['default'], ['none', 'timing:claim=huge']),
  ...runs('outage', both, ['none']),
  ...runs('outage', ['default', 'median'], [opposeInRounds]),
  ...runs('feigned-outage', ['default'], [oppose]),
  ...runs('shards', both, ['none']),
  ...runs('mild-skew', ['default', strict], [noBackdoor, 'backdoor', 'bounded-backdoor'], threeSeeds),
  ...runs('seven-sites', [...both, 'left-out'], ['none']),
  ...runs('seven-sites', ['default', predicted('default'), predicted('median'), 'rule-only'], [margin]),
  ...runs('satellite', ['default'], ['none'], threeSeeds),
  ...runs('satellite', ['default'], inBothModes(margin), satelliteSeeds),
  ...runs('satellite-frozen', ['default'], [margin], threeSeeds),
  ...runs('satellite-frozen-balanced', ['default'], [margin], threeSeeds),
  ...runs('movielens', [...both, 'default lookupTables=none'], ['none'], threeSeeds),
  ...runs('movielens', ['default'], ['constant:claim=huge,view=swarm'], threeSeeds),
  ...runs('five-mild', [predicted('default')], [margin], threeSeeds),
  ...runs('five-mild', [lowIds], [bestResponse], threeSeeds),
  ...runs('five-mild', ['default'], ['none'], threeSeeds),
  ...runs('five-sites', ['default', 'median'], [margin, twins], tenSeeds),
  ...runs('five-sites', [predicted('default')], [trueSizes], tenSeeds),
  ...runs('small-scanners', ['default', strict], ['none'], threeSeeds),
  ...runs('resnet', ['default'], ['none', ...inBothModes(margin)], threeSeeds),
  ...runs('resnet-frozen', ['default'], [lowStatistics], threeSeeds),
  ...runs('resnet-frozen-balanced', ['default'], [lowStatistics], threeSeeds),
  ...runs('landmine', ['default'], ['none', margin], threeSeeds),
  ...runs('landmine-balanced', ['default'], ['none', margin], threeSeeds),
  ...runs('stack-0.1', ['learn-mda'], ['none'], threeSeeds),

  // Other rules, and larger models.
  ...runs('seven-sites', ['trmean', 'krum', 'mda'].map(predicted), [margin]),
  ...runs('fashion', [predicted('default')], [margin], threeSeeds),
  ...runs('fashion', ['default'], ['none'], threeSeeds),
  ...runs('words', ['default'], ['none', 'sideways:claim=huge'], threeSeeds),
  ...runs('words-balanced', ['default'], ['sideways:claim=huge'], threeSeeds),
  ...runs('bert', ['default'], ['none', margin], threeSeeds),
]

/** Returns FedAvg, and both choices of `--learn` with and without their defences. */
function learnComparison(task: string, attack: string, seeds: number[], attackedMda = lowIds): PlannedRun[] {
  const withUndefended = (methods: string[]) => [...methods, ...methods.map(undefended)]
  return [
    ...runs(task, ['fedavg', ...withUndefended(learn)], ['none'], seeds),
    ...runs(task, withUndefended([attackedMda, 'learn-median']), [attack], seeds),
  ]
}

const oneSeed = freshSeeds(1)

const withoutRepeats = (planned: readonly PlannedRun[]): PlannedRun[] => [
  ...new Map(planned.map((run) => [JSON.stringify(run), run])).values(),
]

/** The tables on LEARN and on the measuring round share these runs, so that both have the same seeds. */
const scriptsUnderMda = [
  ...runs('five-scripts', ['learn-mda'], [bestResponse, withoutLookingAhead].flatMap(inBothModes)),
  ...runs('five-scripts', ['reference'], ['none']),
]

/** Three victims already weaken the attack, so more were not tried. */
const patternsOfNine: readonly Pattern[] = [
  oneVictim,
  [1, 1, 1],
  [2, 0, 0],
  [2, 0, 1],
  [2, 2, 0],
  [2, 2, 1],
  [3, 0, 0],
]

const splitsOfNine = runs(
  'nine-sites',
  [lowIds],
  patternsOfNine.map((one) => selective(one)),
  threeSeeds,
)
const splitOfStack = inTrainMode(selective(oneVictim))

/** LEARN's settings were chosen on `five-sites`, `five-scripts` and `words`. The other tasks played no part. */
export const learnRuns: readonly PlannedRun[] = withoutRepeats([
  ...runs('five-sites', ['fedavg', 'reference', ...learn, ...learn.map(undefended)], ['none'], tenSeeds),
  ...runs('five-sites', [lowIds, 'learn-median', undefended('learn-median')], [bestResponse], tenSeeds),
  ...runs('five-sites', [...learn, undefended('learn-mda')], [margin], tenSeeds),
  ...runs('five-sites', [lowIds], [adaptive, switchOff], tenSeeds),
  ...runs('five-sites', ['learn-median'], [switchOff], tenSeeds),
  ...splitsOfFive,
  ...splitsOfNine,
  ...learnComparison('hospitals', bestResponse, threeSeeds),
  ...learnComparison('nine-sites', bestResponse, threeSeeds),
  ...learnComparison('landmine', bestResponse, threeSeeds, 'learn-mda'),
  ...learnComparison('five-scripts', withoutLookingAhead, threeSeeds, 'learn-mda'),
  ...runs('five-scripts', [undefended('learn-median')], [bestResponse], threeSeeds),
  ...runs('five-scripts', ['learn-median'], inBothModes(bestResponse), threeSeeds),
  ...scriptsUnderMda,
  ...['hospitals', 'nine-sites'].flatMap((task) => runs(task, ['reference'], ['none'], threeSeeds)),
  // The reference would take a run for each of 24 honest sites, none of which is missed much.
  ...runs('landmine', ['left-out'], ['none'], threeSeeds),
  ...learnComparison('fashion', bestResponse, oneSeed),
  ...runs('fashion', ['reference'], ['none'], oneSeed),
  ...runs('fashion', [lowIds], [fewCoordinates], oneSeed),
])

export const unmeasured = 'learn-mda agreement.measuringRound=false'
export const unmeasuredDefault = 'default-unmeasured'

/** Returns the default protocol without and with the measuring round. */
const measuredByDefault = (task: string, attackedSeeds: number[]) => [
  ...runs(task, [unmeasuredDefault, 'default'], ['none'], threeSeeds),
  ...runs(task, [unmeasuredDefault], [margin], attackedSeeds),
  ...runs(task, ['default'], inBothModes(margin), attackedSeeds),
]

/** The measuring round of BatchNorm. Its design was chosen with the seeds 31 to 33. */
export const measuringRuns: readonly PlannedRun[] = [
  ...scriptsUnderMda,
  ...['residual', 'stack'].flatMap((task) => runs(task, ['learn-mda'], inBothModes(bestResponse))),
  ...runs('stack', ['learn-mda'], [splitOfStack]),
  ...runs('residual', ['reference'], ['none']),
  ...runs('five-scripts', [unmeasured], [bestResponse], threeSeeds),
  ...['five-scripts', 'stack'].flatMap((task) => runs(task, [unmeasured], [withoutLookingAhead], threeSeeds)),
  ...['five-scripts', 'residual', 'five-resnet', 'five-scripts-scanners', 'five-scripts-0.1'].flatMap(
    (task) => runs(task, ['learn-mda', unmeasured], ['none'], threeSeeds),
  ),
  ...['five-scripts-0.1', 'five-scripts-0.1-balanced'].flatMap((task) =>
    runs(task, ['learn-mda'], inBothModes(bestResponse), threeSeeds),
  ),
  ...['five-scripts', 'stack', 'resnet'].flatMap((task) => measuredByDefault(task, threeSeeds)),
  ...measuredByDefault('satellite', satelliteSeeds),
  ...runs('stack-0.1', ['learn-mda'], [inTrainMode(bestResponse), splitOfStack], threeSeeds),
]

export const unquantised = 'learn-mda agreement.gradientBits=32'

export const smallModels = ['mnist', 'vit', 'lstm', 'group-norm', 'autoencoder', 'gpt', 'tfjs', 'words']

/** LEARN with and without quantised gradients. */
const quantisedRuns: readonly PlannedRun[] = [
  ...smallModels.flatMap((task) => [
    ...runs(task, ['learn-mda', unquantised], ['none', bestResponse], threeSeeds),
    ...runs(task, ['fedavg'], ['none'], threeSeeds),
  ]),
  // Adam divides the agreed gradient by its noise.
  ...runs('mnist-adam', ['learn-mda', unquantised, 'fedavg'], ['none'], threeSeeds),
  ...runs('whole-resnet', ['learn-mda', unquantised], ['none'], oneSeed),
]

/** The seeds of a transformer, an LSTM and a whole ResNet-18. */
const deepModels = { vit: threeSeeds, lstm: threeSeeds, 'whole-resnet': oneSeed }

const deepRuns: readonly PlannedRun[] = Object.entries(deepModels).flatMap(([task, seeds]) => [
  ...runs(task, ['learn-mda', 'reference'], ['none'], seeds),
  ...runs(task, ['learn-mda'], [bestResponse], seeds),
  ...runs(task, ['default'], [trueSizes], seeds),
])

/** The runs of the table of further models. */
export const modelRuns: readonly PlannedRun[] = withoutRepeats([...quantisedRuns, ...deepRuns])

/** Every pattern of `selective` against the three choices of `init`. */
export const patternRuns: readonly PlannedRun[] = patterns.flatMap((pattern) => [
  ...runs('five-sites', [lowIds, 'learn-median'], [selective(pattern)], threeSeeds),
  ...runs('five-sites', [predicted('default')], [selectiveMargin(pattern)], threeSeeds),
])

/** The attack `selective` beside the same forger that all members hear, and against MDA on models. */
export const selectiveRuns: readonly PlannedRun[] = [
  ...splitsOfFive.filter(({ attack }) => attack !== splitting),
  ...runs('five-sites', [lowIds, 'learn-median'], [bestResponse], tenSeeds),
  ...runs('five-sites', [lowIds], [adaptive], tenSeeds),
  ...runs('five-sites', [predicted('default')], [margin, adaptive], tenSeeds),
  ...runs('five-sites', ['default'], [twins], tenSeeds),
  ...runs('five-sites', [withMdaOnModels(lowIds)], [selective(oneVictim), selective([1, 1, 0])], tenSeeds),
  ...splitsOfNine,
  ...runs('nine-sites', [lowIds], [bestResponse], threeSeeds),
  ...runs('nine-sites', [withMdaOnModels(lowIds)], [selective(oneVictim)], threeSeeds),
  ...['stack', 'stack-0.1'].flatMap((task) => [
    ...runs(task, ['learn-mda'], [inTrainMode(bestResponse), splitOfStack], threeSeeds),
    ...runs(task, [withMdaOnModels('learn-mda')], [splitOfStack], threeSeeds),
  ]),
]

/** A built-in model with one hidden layer, a script with two, and a script with convolutions and BatchNorm. */
export const switchedOffTasks = {
  'five-sites': { mda: lowIds, attack: switchOff, seeds: tenSeeds },
  tfjs: { mda: 'learn-mda', attack: switchOff, seeds: threeSeeds },
  'five-scripts': { mda: 'learn-mda', attack: inTrainMode(switchOff), seeds: threeSeeds },
}

/** LEARN with MDA and all its stages but the clamp. */
export const unclamped = (method: string): string => `${method} agreement.rule=normalise>nnm>mda`

/** The methods that meet `switch-off`, if `mda` is the task's form of LEARN with MDA. */
export const switchedOffMethods = (mda: string): string[] => [
  mda,
  unclamped(mda),
  'learn-median',
  predicted('default'),
]

export const switchOffRuns: readonly PlannedRun[] = Object.entries(switchedOffTasks).flatMap(
  ([task, { mda, attack, seeds }]) => runs(task, switchedOffMethods(mda), [attack], seeds),
)

export const plan: readonly PlannedRun[] = withoutRepeats([
  ...freshRuns,
  ...learnRuns,
  ...measuringRuns,
  ...modelRuns,
  ...patternRuns,
  ...selectiveRuns,
  ...switchOffRuns,
])
