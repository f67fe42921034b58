/** Notices if a program scales by other statistics than those of a model that it has loaded. */
import type { Statistics } from './column-moments.ts'
import { clientError } from './errors.ts'
import { warn } from './output.ts'
import { isPlainObject } from './plain-object.ts'

/** In standard deviations. A smaller difference changes no prediction noticeably. */
const tolerance = 1e-3
/** Relative. Members combine their statistics as float32. */
const rounding = 1e-6
/** How deep to search a model's metadata for statistics. */
const maxDepth = 3

/** The results of `commonStatistics`. */
const returned: Statistics[] = []
/** By the path of the model file. */
const loaded = new Map<string, Statistics>()

export function noteReturnedStatistics(statistics: Statistics): void {
  // The program may change its lists.
  returned.push(structuredClone(statistics))
  checkStatistics()
}

export function noteLoadedStatistics(path: string, statistics: Statistics): void {
  loaded.set(path, statistics)
  checkStatistics()
}

/** A swarm may go on training a model under new statistics. Without one, the program would predict wrongly. */
function checkStatistics(): void {
  for (const [path, trained] of loaded) {
    if (returned.every((one) => areEqual(one, trained))) continue
    const reason = `${path} was trained with other statistics than commonStatistics has returned, so its inputs may be scaled wrongly`
    if (!process.env.MEDOID_SOCKET) {
      const remedy =
        "Outside a swarm, it describes only the given rows. Call medoid.loadStatistics with the model's path instead"
      throw clientError({ code: 'CLIENT_BAD_MODEL', reason, remedy })
    }
    warn(
      `${reason}. To keep a model's statistics in a new swarm, name the file under weights in the swarm file.`,
    )
  }
}

/** Checks the lists `mean` and `std` in a model's metadata. They may leave out columns, such as the target. */
export function checkSavedStatistics(metadata: unknown): void {
  const trained = [...loaded.values()]
  const isTrained = (saved: Statistics) =>
    trained.some((one) => saved.mean.every((_, i) => one.mean.some((_, j) => isSameColumn(saved, i, one, j))))
  if (trained.length === 0 || statisticsWithin(metadata, maxDepth).every(isTrained)) return
  warn(
    `The mean and std in the model's metadata are not the statistics of ${[...loaded.keys()].join(' or ')}, so a browser may scale its inputs wrongly. Pass the result of medoid.loadStatistics to setUserDefinedMetadata.`,
  )
}

function statisticsWithin(value: unknown, depth: number): Statistics[] {
  if (depth === 0 || !isPlainObject(value)) return []
  const { mean, std } = value
  if (Array.isArray(mean) && Array.isArray(std)) return [{ mean, std }]
  return Object.values(value).flatMap((inner) => statisticsWithin(inner, depth - 1))
}

const areEqual = (one: Statistics, trained: Statistics) =>
  one.mean.length === trained.mean.length && one.mean.every((_, i) => isSameColumn(one, i, trained, i))

function isSameColumn(one: Statistics, i: number, trained: Statistics, j: number): boolean {
  const isNear = (value = Number.NaN, wanted = Number.NaN) =>
    Math.abs(value - wanted) <= tolerance * (trained.std[j] ?? 0) + rounding * Math.abs(wanted)
  return isNear(one.mean[i], trained.mean[j]) && isNear(one.std[i], trained.std[j])
}
