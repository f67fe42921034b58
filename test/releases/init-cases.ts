/** The commands whose results `stored/init.json` of a release holds, and the way to run them with any release's `init`. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parse } from 'yaml'
import type { InitFlags, init } from '../../src/commands/swarm/init.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'

type Flags = Partial<InitFlags>

/** A swarm file's values as JSON, by their paths. */
type Written = Record<string, string>

const table = ['task.data=own', 'model=table']
const adam = 'training.optimiser.kind=adam'

const cases: Readonly<Record<string, Flags>> = {
  script: { script: true },
  private: { private: true },
  'private script': { private: true, script: true },
  trusting: { set: ['f=0'] },
  large: { set: ['n=20'] },
  listed: {
    admit: [
      '12D3KooW9wupqXGjmu4RtLUVazFpqipyjFACAg71YWG72HwZPoDM',
      '12D3KooWH7JBhQy8pgB4HDkk4Hb45Vshbgir5vS68vGvcMH4bbAm',
      '12D3KooWLBdFLJ68WQc8KowQRmupi3YuLjus294F4HszpSxEqKbt',
    ],
  },
  cnn: { set: ['model=cnn'] },
  table: { set: table },
  regression: { set: [...table, 'data.predict=number'] },
  text: { set: ['task.data=own', 'model=gpt'] },
  adam: { set: [adam] },
  quorum: { set: ['synchrony.policy=quorum'] },
  learn: { set: ['agreement.protocol=learn', adam] },
  kardam: { set: ['agreement.protocol=kardam'] },
}

function flatEntries(value: unknown, path: readonly string[] = []): [string, string][] {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return [[path.join('.'), JSON.stringify(value)]]
  return Object.entries(value).flatMap(([name, inner]) => flatEntries(inner, [...path, name]))
}

function changesFrom(base: Written, written: Written): Written {
  const changed = Object.keys({ ...base, ...written }).filter((path) => base[path] !== written[path])
  return Object.fromEntries(changed.map((path) => [path, written[path] ?? 'absent']))
}

/**
 * Returns the file of a plain `init`, each script's file, and the changes from the plain file for the other cases.
 *
 * @param pinned assignments for all cases
 */
export async function writtenByInit(
  run: typeof init,
  pinned: readonly string[] = [],
): Promise<Record<string, Written>> {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const write = async (name: string, { set = [], ...flags }: Flags): Promise<Written> => {
    const file = join(folder.path, `${name}.yaml`)
    await run({ ...flags, file, data: join(folder.path, 'state'), set: [...pinned, ...set] }, () => {})
    return Object.fromEntries(flatEntries(parse(await readFile(file, 'utf8'))))
  }
  const plain = await write('plain', {})
  const all: Record<string, Written> = { plain }
  for (const [name, flags] of Object.entries(cases))
    all[name] = changesFrom(flags.script ? {} : plain, await write(name, flags))
  return all
}
