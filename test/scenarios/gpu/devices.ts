/** Tells from a daemon's report whether it has computed on a GPU. */
import type { DaemonReport } from '../../../src/results/status/status.ts'

type Report = Pick<DaemonReport, 'backend' | 'gpu' | 'scriptDevice'>

export const describeDevice = ({ backend, gpu, scriptDevice }: Report): string =>
  scriptDevice ?? (gpu === undefined ? `${backend}` : `${backend} (${gpu})`)

/** A script that has not named its device counts as one on the CPU. */
export const isOnGpu = ({ gpu, scriptDevice }: Report): boolean =>
  scriptDevice === undefined ? gpu !== undefined : namesGpu(scriptDevice)

/** @param device as a client reports it, such as `cuda:0`, or `webgpu (llvmpipe), which computes on the CPU` */
export const namesGpu = (device: string): boolean =>
  /\b(?:cuda|gpu|webgpu)\b/.test(device) && !/\bcpu\b/i.test(device)
