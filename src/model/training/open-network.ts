/** Opens a model on the fastest engine of this machine. */
import type { Samples } from '../../data/samples.ts'
import { type ComparisonOptions, chooseEngine, type EngineResult } from '../engines/choose-engine.ts'
import { engineLabels } from '../engines/engine.ts'
import { findGraphicsCards } from '../engines/graphics-cards.ts'
import { onnxruntimeEngine } from '../engines/onnxruntime.ts'
import { openEngine } from '../engines/open-engine.ts'
import { GraphNetwork, type GraphNetworkOptions } from './graph-network.ts'

export interface OpenedNetwork {
  readonly network: GraphNetwork
  /**
   * The engines that were considered, with the time for one gradient where it was measured. An entry's `reason` tells
   * why that engine was not chosen.
   */
  readonly engines: readonly EngineResult[]
}

/**
 * Opens a model file on the fastest engine. Compares the engines on one gradient, in a separate process. A model that
 * crashes that process on the engine `cpu` is refused, and never runs in the daemon. Any other engine that crashes is
 * not used.
 *
 * @param samples a batch of the size that training uses
 * @throws MODEL_TRIAL_DIED, MODEL_ENGINE_FAILED, and the errors of `GraphNetwork`
 */
export async function openNetwork(
  options: Omit<GraphNetworkOptions, 'engine'>,
  samples: Samples,
  comparison?: ComparisonOptions,
): Promise<OpenedNetwork> {
  const task = new GraphNetwork({ ...options, engine: onnxruntimeEngine() }).gradientTask(samples)
  const { engine, results } = await chooseEngine(task, comparison)
  return { network: new GraphNetwork({ ...options, engine }), engines: results }
}

/**
 * Opens a built-in model on the engine `choice`. Without a graphics card, `auto` means `cpu`.
 * - `cpu` and `wasm` are used directly, because built-in models are known to run safely there.
 * - Other engines are first tested in a separate process, by `openNetwork`.
 *
 * @param readBatch reads a batch of the size that training uses
 * @throws MODEL_ENGINE_FAILED
 */
export async function openBuiltIn(
  options: Omit<GraphNetworkOptions, 'engine'>,
  readBatch: () => Promise<Samples>,
  { choice = 'auto', threads }: ComparisonOptions = {},
): Promise<OpenedNetwork> {
  const isCpu = choice === 'cpu' || (choice === 'auto' && findGraphicsCards().length === 0)
  if (!isCpu && choice !== 'wasm') return openNetwork(options, await readBatch(), { choice, threads })
  const name = isCpu ? 'cpu' : 'wasm'
  const network = new GraphNetwork({ ...options, engine: await openEngine(name, threads) })
  return { network, engines: [{ engine: engineLabels[name] }] }
}
