/** A healthy rehearsal with the settings of `init` prints only what applies to it, whatever its task and language. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { recordPath } from '../../../src/daemon/history/page.ts'
import { RunRecord } from '../../../src/results/status/run-record.ts'
import { setFlags } from '../../harness/medoid-process.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

/** Every line that such a rehearsal may print before its result. */
const expectedLines = [
  /^$/,
  /^4 members train /,
  /^dashboard: http:/,
  /^\d of 4 members up/,
  /^round +\d+ of \d+: .* at member 1$/,
  /^models: /,
  /^round limit: /,
  /^member(?: \d)?(?: {2}|$)/,
  /^All 4 members were honest; their models are equal\.$/,
]
const linesOfScripts = [
  /^Scripts run in temporary copies/,
  /^To compare with training alone, add --baseline\./,
  /^members? [\d, ]+: the script trains on cpu/,
]
const linesOfVerdicts = [
  /^Each honest member now trains alone/,
  /^The gain from the swarm on the same test samples, with its 95 % confidence interval/,
  /^The (?:accuracy|loss) decides for member 1, member 2, member 3, member 4, /,
  /^The swarm .* member \d/,
  /^The personalised model of member \d/,
  /^One model now trains on the data of these 4 members together/,
  /^The reference is one model/,
  /^For CSV and SVG files: /,
  /^4 members also have a personalised model, such as \S+own\.safetensors$/,
]
const linesOfPooledScores = [
  /^240 cases of 4 sites, pooled:$/,
  /^(?:class|threshold 0\.5|site|ill|well) {2}/,
  /^All figures are exact\.$/,
  /^A pooled AUC also rewards/,
  /^The calibration is that of the probabilities that predict gives/,
  /^The AUC, AP, sensitivity and specificity are those of predict --no-calibration/,
  /^If at most 1 site lies/,
  /^"Predicted" is the mean probability/,
  /^AP is the average precision/,
  /^Each model on all sites' test cases:$/,
  /^(?:model|global|personalised|reference) {2}/,
  /^For the personalised figures, /,
]

interface Kind {
  readonly files: Readonly<Record<string, string>>
  readonly init: readonly string[]
  readonly options: readonly string[]
  readonly furtherLines: readonly RegExp[]
  readonly result: RegExp
}

function builtIn(targetOf: (x: number) => string, ...settings: readonly string[]) {
  const table = (site: number) => {
    const inputs = Array.from({ length: 600 }, (_, i) => Math.sin(1000 * site + i))
    return ['x,y', ...inputs.map((x) => `${x},${targetOf(x)}`)].join('\n')
  }
  const files = Object.fromEntries([1, 2, 3, 4].map((site) => [`${site}.csv`, table(site)]))
  return {
    files,
    init: setFlags(['model=table:hidden=8', 'task.data=own', 'data.target=y', ...settings]),
    options: Object.keys(files).flatMap((name) => ['--dataset', name]),
  }
}

const script = (program: string, name: string, text: string) => ({
  files: { [name]: text },
  init: ['--script'],
  options: ['--trainer', `${JSON.stringify(program)} ${name}`],
  furtherLines: linesOfScripts,
})

/** @param metrics the entries that `evaluate` returns, which may use the weight `w` */
const python = (metrics: string) =>
  script(
    'python3',
    'train.py',
    `import medoid
model = {"w": [0.0]}
def evaluate():
    w = model["w"][0]
    return {"samples": 50, ${metrics}}
with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        model["w"][0] += 0.2 * (1 - model["w"][0])
        swarm.send(samples=200)`,
  )

const javascript = (metrics: string) =>
  script(
    process.execPath,
    'train.mjs',
    `import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const w = new Float32Array(1)
const swarm = await medoid.join({ w }, { evaluate: () => ({ samples: 50, ${metrics} }) })
while (await swarm.receive()) {
  w[0] += 0.2 * (1 - w[0])
  await swarm.send({ samples: 200 })
}`,
  )

const kinds: Record<string, Kind> = {
  'a built-in classifier': {
    ...builtIn((x) => (x > 0 ? 'ill' : 'well')),
    furtherLines: [...linesOfVerdicts, ...linesOfPooledScores, /^Accuracy on each member's own test samples/],
    result: /got [\d.]+(?: to [\d.]+)? of their test samples right/,
  },
  'a built-in regression': {
    ...builtIn((x) => `${3 * x}`, 'data.predict=number'),
    furtherLines: [
      ...linesOfVerdicts,
      /^On all 240 test samples, the global model has a loss of [\d.e-]+, and the reference of [\d.e-]+\.$/,
    ],
    result: /had a loss of /,
  },
  'a classifier in JavaScript': { ...javascript('accuracy: 0.5 + w[0] / 4'), result: /got 0\.\d+ of / },
  'a regression in Python': { ...python('"loss": (1 - w) ** 2'), result: /had a loss of / },
  'a survival model in Python': {
    ...python('"concordance": 0.5 + w / 4'),
    result: /reported concordance 0\.\d+ /,
  },
}

for (const [name, { files, init, options, furtherLines, result }] of Object.entries(kinds))
  test(`a healthy rehearsal of ${name} has no warning and no idle advice, and ends with its result and the next command`, async () => {
    const directory = await temporaryDirectory()
    for (const [file, text] of Object.entries(files)) await writeFile(join(directory, file), text)
    await new MedoidProcess(
      directory,
      'init',
      's.yaml',
      ...init,
      ...setFlags(['training.steps=6', 'evaluation.everySteps=1']),
    ).succeeds()
    const rehearsal = new MedoidProcess(directory, 'rehearse', '--swarm', 's.yaml', ...options)
    const lines = (await rehearsal.succeeds()).trimEnd().split('\n')

    const allowed = [...expectedLines, ...furtherLines]
    const unexpected = lines.slice(0, -4).filter((line) => !allowed.some((pattern) => pattern.test(line)))
    assert.deepEqual([unexpected, rehearsal.errors], [[], ''])
    const ending = lines.slice(-4).join('\n')
    assert.match(
      ending,
      /^Result: the 4 honest members .* after 6 rounds in \d+ s\.\n\nNext, start the real swarm:\n/,
    )
    assert.match(ending, result)
    assert.match(ending, new RegExp(`medoid up --swarm s\\.yaml ${options[0]} [^#]*$`))

    // Each round takes far less than the second between two polls of the members.
    using record = new RunRecord(recordPath(join(directory, '.medoid/rehearsal')), { readOnly: true })
    const points = record.read(record.currentRun(undefined))?.points ?? []
    const measured = points.filter(({ figures }) =>
      ['loss', 'accuracy', 'concordance'].some((one) => one in figures),
    )
    const rounds = measured.flatMap(({ curve, step }) => (curve === 'member 2' && step > 0 ? step : []))
    assert.deepEqual(rounds, [1, 2, 3, 4, 5, 6])
  })
