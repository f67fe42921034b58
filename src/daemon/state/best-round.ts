/** Keeps the model of a member's best round by a metric, in the folder `best-METRIC` of its state directory. */

import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import type { Step } from '../../messaging/mesh.ts'
import { isDamagedTensorFile } from '../../model/files/tensor-checksum.ts'
import type { Evaluation } from '../../model/learner.ts'
import { withChecksum } from '../../util/checksums/json-checksum.ts'
import { printable, reasonOf } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { directedMetrics, findMetricName, signOfMetric } from '../../util/metric-names.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { stateError } from './errors.ts'
import { copyLocalTensors, lacksLocalTensors } from './local-tensors.ts'
import { replaceFolder, settleFolder } from './replace-folder.ts'
import { jsonFile, parseJson, readIfExists } from './stored-file.ts'

export interface BestMetric {
  readonly name: string
  /** 1 if a higher value is better, and -1 if a lower one is. */
  readonly sign: 1 | -1
}

/** Reads a metric such as `auc`, or `min:wer`. @throws DAEMON_BAD_METRIC */
export function parseBestMetric(text: string): BestMetric {
  const [, direction, name = ''] = /^(?:(min|max):)?(.{1,64})$/.exec(text) ?? []
  if (name !== '' && direction !== undefined) return { name, sign: direction === 'max' ? 1 : -1 }
  const sign = signOfMetric(name)
  if (sign !== undefined) return { name, sign }
  const reason = `name one of ${directedMetrics.join(', ')}. For a script's own metric, write max:NAME or min:NAME`
  throw stateError({ code: 'DAEMON_BAD_METRIC', metric: text, reason })
}

const recordSchema = z.object({ metric: z.string(), step: z.int(), value: z.number(), samples: z.number() })
const storedSchema = recordSchema.extend({ sign: z.literal([1, -1]).optional() })

/** A round, its value on this many test samples, and the folder with its model. */
type KeptRound = Readonly<z.infer<typeof recordSchema> & { path: string }>

/** Writes the files of the model that was measured last. */
type SaveTo = (directory: string) => Promise<void>

export interface BestRound {
  /** Keeps the model of `step` if it is the best so far. A failure only logs a warning. */
  readonly consider: (step: Step, evaluation: Evaluation, save: SaveTo) => Promise<void>
  readonly report: () => KeptRound | undefined
}

/** 0.3.0 stored the direction only among the options of its last start. */
async function rememberedSign(data: string, name: string): Promise<BestMetric['sign'] | undefined> {
  const options = await jsonFile(
    data,
    'options.json',
    z.object({ other: z.object({ best: z.string() }) }),
  ).read()
  const text = options?.other.best ?? ''
  return [name, `max:${name}`, `min:${name}`].includes(text) ? parseBestMetric(text).sign : undefined
}

async function findDamagedModel(folder: string): Promise<string | undefined> {
  for (const name of ['model.safetensors', 'local.safetensors'])
    if (await isDamagedTensorFile(join(folder, name))) return join(folder, name)
  return undefined
}

/** A folder that cannot be read for a moment keeps its record, or a worse round would replace it. */
function isGone(path: string): boolean {
  try {
    return !isPresent(path)
  } catch {
    return false
  }
}

export async function openBestRound(data: string, { name, sign }: BestMetric, log: Log): Promise<BestRound> {
  const path = join(data, `best-${name.replace(/[^\w-]/g, '_')}`)
  // A crash of 0.3.0 between its two renames leaves both folders.
  if (!isPresent(path) && [`${path}.new`, `${path}.old`].every(isPresent)) await rename(`${path}.old`, path)
  await settleFolder(path)
  const stored = storedSchema.safeParse(parseJson((await readIfExists(join(path, 'best.json'))) ?? '')).data
  const storedSign = stored?.sign ?? (await rememberedSign(data, name)) ?? sign
  let best = stored?.metric === name && storedSign === sign ? recordSchema.parse(stored) : undefined
  const damaged = await findDamagedModel(path)
  if (damaged !== undefined) best = undefined
  const warned = new Set<string>()
  const warnOnce = (kind: string, reason: string) => {
    if (!warned.has(kind))
      log.warn(...logLineOf(stateError({ code: 'DAEMON_BAD_METRIC', metric: name, reason })))
    warned.add(kind)
  }
  if (best === undefined && isPresent(path)) {
    const aside = `${path}.${Date.now()}`
    await rename(path, aside)
    const ofRecord = stored
      ? `the kept round was chosen by ${storedSign > 0 ? 'max' : 'min'}:${printable(stored.metric)}`
      : 'best.json is missing or damaged'
    const cause = damaged === undefined ? ofRecord : `${damaged} is damaged`
    warnOnce('aside', `${cause}, so the earlier rounds no longer compete. Their best model is in ${aside}`)
  }
  if (best !== undefined && (await lacksLocalTensors(data, path)))
    warnOnce(
      'local',
      `${path} lacks the local tensors of round ${best.step}, so it is not the model that was measured. Move it away to let only later rounds compete`,
    )
  return {
    async consider(step, { loss, accuracy, samples, figures, fromScript }, save) {
      if (isGone(path)) best = undefined
      if (step === 0) return
      // Figures of training do not belong to the swarm's model.
      if (fromScript?.source === 'training')
        return warnOnce('busy', `the script has not evaluated round ${step}, and such rounds do not count`)
      const values = new Map(
        Object.entries({
          ...figures,
          ...fromScript?.metrics,
          loss,
          accuracy,
          ...fromScript?.computed,
        }).filter((one): one is [string, number] => one[0] !== 'count' && Number.isFinite(one[1])),
      )
      const value = values.get(findMetricName(values.keys(), name) ?? name)
      if (value === undefined)
        return warnOnce(
          'absent',
          `the measurement of round ${step} has ${printable([...values.keys()].join(', '), 512) || 'no metric'}`,
        )
      if (best !== undefined && best.samples !== samples)
        warnOnce(
          'samples',
          `round ${best.step} was measured on ${best.samples} samples, and round ${step} on ${samples}. If the test data have changed, move ${path} away and restart`,
        )
      if (best !== undefined && sign * value <= sign * best.value) return
      const record = { metric: name, step, value, samples }
      try {
        await replaceFolder(path, async (folder) => {
          await save(folder)
          // The script has not trained since it measured this round, so its file is that of this round.
          if (fromScript !== undefined) await copyLocalTensors(data, folder)
          await writeFileAtomic(join(folder, 'best.json'), withChecksum(JSON.stringify({ ...record, sign })))
        })
        best = record
      } catch (error) {
        log.warn('the best round could not be saved', { step, reason: reasonOf(error) })
      }
    },
    report: () => best && { ...best, path },
  }
}
