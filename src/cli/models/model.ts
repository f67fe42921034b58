/** `medoid model`: what a model consists of, whether it can be trained, and what training costs on this machine. */
import { builtInModels } from '../../model/built-in/built-in-models.ts'
import type { EngineChoice, EngineResult } from '../../model/engines/choose-engine.ts'
import type { Loss } from '../../model/graph/losses.ts'
import { openModel } from '../../model/training/open-model.ts'
import type { Inspection } from '../../model/use/inspect-model.ts'
import { commandError } from '../../util/command-errors.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import { alignColumns, formatBytes } from '../../util/format.ts'

export interface ModelFlags {
  readonly train: readonly string[]
  readonly freeze: readonly string[]
  readonly loss?: Loss['kind']
  readonly batch: number
  /** Sizes for the model's dynamic axes, such as `length=64`. */
  readonly size: readonly string[]
  /** The engine to benchmark against the CPU, such as `cuda`. @default all engines of this machine */
  readonly engine?: EngineChoice
  /** Whether to compare the gradient with that of TensorFlow.js. */
  readonly check: boolean
  readonly json: boolean
}

/**
 * Prints what `model` consists of. Without `model`, lists the built-in models.
 *
 * @throws MODEL_*, COMMAND_BAD_OPTION
 */
export async function inspect(
  model: string | undefined,
  { train, freeze, loss, batch, size, engine, check, json }: ModelFlags,
  print: (line: string) => void,
): Promise<void> {
  if (model === undefined) {
    for (const line of listBuiltIn()) print(line)
    return
  }
  const graph = await openModel(model, { seed: 1 })
  const { inspectModel } = await import('../../model/use/inspect-model.ts')
  const options = {
    loss,
    selection: { freeze, ...(train.length > 0 && { train }) },
    batch,
    sizes: new Map(size.map(readSize)),
  }
  const report = await inspectModel(graph, options, { choice: engine, check })
  if (json) print(JSON.stringify(report))
  else for (const line of formatInspection(report)) print(line)
}

const listBuiltIn = () => [
  'Built-in models (see one with medoid model NAME, or your own with medoid model FILE.onnx):',
  ...fitColumns([
    ['name', 'for', 'parameters'],
    ...Object.entries(builtInModels).map(([name, { about, parameters }]) => [
      name,
      about,
      Object.entries(parameters)
        .map(([parameter, { default: byDefault }]) => `${parameter}=${byDefault}`)
        .join(','),
    ]),
  ]),
]

function readSize(text: string): [string, number] {
  const [, name, number] = /^(.+)=([1-9]\d{0,8})$/.exec(text) ?? []
  if (name !== undefined) return [name, Number(number)]
  throw commandError({
    code: 'COMMAND_BAD_OPTION',
    option: '--size',
    value: text,
    allowed: 'a name and a whole number, such as length=64',
  })
}

const grouped = (count: number) => count.toLocaleString('en')

function formatInspection(report: Inspection): string[] {
  const { parameters, inputs, loss, operations, bytes, engines, check } = report
  const numbers = parameters.map(({ shape }) => shape.reduce((product, size) => product * size, 1))
  const total = (isCounted: (position: number) => boolean) =>
    grouped(numbers.filter((_, position) => isCounted(position)).reduce((sum, count) => sum + count, 0))
  return [
    ...alignColumns([
      ['parameter', 'shape', 'numbers', 'gradient'],
      ...parameters.map(({ originalName, shape, gradient }, position) => [
        originalName,
        shape.join(' x '),
        grouped(numbers[position] ?? 0),
        gradient === undefined ? 'frozen' : gradient.toPrecision(3),
      ]),
    ]),
    '',
    `trained     ${total((position) => parameters[position]?.trained === true)} of ${total(() => true)} numbers`,
    ...inputs.map(({ name, shape }) => `input       ${name}: ${shape.join(' x ')}`),
    `loss        ${loss}`,
    `operations  ${Object.entries(operations)
      .map(([name, count]) => `${count} ${name}`)
      .join(', ')}`,
    `memory      at most ${formatBytes(bytes)} for a gradient`,
    ...engines.map((engine) => `engine      ${engineText(engine)}`),
    ...(check === undefined ? [] : [`check       ${checkText(check)}`]),
    ...report.warnings.map((warning) => `warning     ${warning}`),
  ]
}

function engineText({ engine, card, milliseconds, difference, reason }: EngineResult): string {
  const name = card === undefined ? engine : `${engine} (${card})`
  const use = reason === undefined ? 'used' : `not used: ${reason}`
  if (milliseconds === undefined) return `${name}: ${use}`
  const figures = `${milliseconds.toLocaleString('en', { maximumSignificantDigits: 3 })} ms for a gradient`
  const deviation = difference ? `, ${difference.toExponential(1)} from that of the CPU` : ''
  return `${name}: ${figures}${deviation}; ${use}`
}

function checkText({ difference, reason }: EngineResult): string {
  if (difference === undefined) return `none: ${reason}`
  const size = `they differ by ${difference.toExponential(1)} of their norm`
  return reason === undefined
    ? `TensorFlow.js finds the same gradient: ${size}`
    : `TensorFlow.js finds a different gradient: ${size}. Report this with the model`
}
