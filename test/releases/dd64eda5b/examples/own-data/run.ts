/**
 * Runs the examples of this folder by `medoid rehearse`: four members train together, and the last one attacks. Then each
 * honest member trains alone, with the same settings. All models are measured on the same test data.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { init, medoid } from '../command.ts'

export interface Example {
  /** The values of `--set` with which `medoid init` writes the swarm file. */
  readonly settings: readonly string[]
  /** Writes the data into a folder: those of the `members`, and `test`, on which all are measured. */
  readonly writeData: (folder: string) => Promise<void>
  /** The metric to print. */
  readonly figure: 'accuracy' | 'meanAbsoluteError' | 'perplexity'
}

export const members = ['member-0', 'member-1', 'member-2', 'member-3']

/** What training alone changes in the settings. */
export const alone = ['n=1', 'f=0']

/** Rehearses a swarm with a member for each data set. The models are then in `name/peer-1`, `name/peer-2` and so on. */
export async function rehearse(
  folder: string,
  name: string,
  settings: readonly string[],
  datasets: readonly string[],
  attack?: string,
): Promise<void> {
  await init(folder, `${name}.yaml`, settings)
  const options = datasets.flatMap((dataset) => ['--dataset', dataset])
  if (attack !== undefined) options.push('--attack', attack)
  options.push('--out', name, '--report', `${name}.json`, '--no-baseline', '--no-page')
  await medoid(folder, 'rehearse', '--swarm', `${name}.yaml`, ...options)
}

/** Returns the figure of a member in the rehearsal `name`: on the common test data, and on its own if it has any. */
export async function figuresOf(folder: string, name: string, member: number, figure: Example['figure']) {
  const model = join(name, `peer-${member + 1}`)
  const measured = await medoid(folder, 'evaluate', model, 'test', '--no-calibration', '--json')
  const common: number = JSON.parse(measured)[figure]
  const { accuracy, metrics } = JSON.parse(await readFile(join(folder, `${name}.json`), 'utf8')).peers[member]
  const own: number | null | undefined = { accuracy, ...metrics }[figure]
  const short = (value: number) => Number(value.toPrecision(3))
  return { common: short(common), own: typeof own === 'number' ? short(own) : undefined }
}

/** Runs an example in `folder`, and prints a table with the figure of each honest member. */
export async function runExample({ settings, figure, writeData }: Example, folder: string): Promise<void> {
  await writeData(folder)
  console.log(`Four members train together, and one of them attacks. Their files are in ${folder}`)
  await rehearse(folder, 'together', settings, members, 'sign-flip:scale=10')
  console.log('Now each honest member trains alone.')
  const rows: Record<string, object> = {}
  for (const [member, dataset] of members.slice(0, -1).entries()) {
    await rehearse(folder, `alone-${member}`, [...settings, ...alone], [dataset])
    const single = await figuresOf(folder, `alone-${member}`, 0, figure)
    const together = await figuresOf(folder, 'together', member, figure)
    const onOwnData = single.own !== undefined && {
      'own data: alone': single.own,
      'own data: together': together.own,
    }
    rows[dataset] = { alone: single.common, together: together.common, ...onOwnData }
  }
  console.log(`\n${figure}`)
  console.table(rows)
}
