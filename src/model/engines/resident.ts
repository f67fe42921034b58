/** Keeps tensors in a GPU's memory between runs, on engines that can hand out a reference to such a tensor. */
import type { Tensor } from '../graph/graph.ts'
import type { CompiledGraph, NamedTensors, RunSeries } from './engine.ts'

/** The memory of a device. `Held` is the engine's reference to a tensor in that memory. */
export interface DeviceMemory<Held> {
  /** Copies a tensor to the device. Returns undefined if the device cannot keep tensors of its type. */
  upload(tensor: Tensor): Promise<Held | undefined>
  download(held: Held, into: Tensor): Promise<void>
  free(held: Held): void
}

export interface DeviceProgram<Held> {
  /**
   * Runs the graph. The outputs `next/NAME` stay on the device, and the result's `next` has them by NAME.
   *
   * @param held inputs that are already on the device. They take precedence over `feeds`
   */
  run(
    feeds: NamedTensors,
    held: ReadonlyMap<string, Held>,
    into?: NamedTensors,
  ): Promise<{ readonly outputs: NamedTensors; readonly next: ReadonlyMap<string, Held> }>
  close(): Promise<void>
}

/** The tensors that one engine keeps on its device. All programs of the engine share one copy of each frozen tensor. */
export class ResidentTensors<Held> {
  readonly #memory: DeviceMemory<Held>
  readonly #frozen = new Map<Tensor, { readonly held: Promise<Held | undefined>; users: number }>()

  constructor(memory: DeviceMemory<Held>) {
    this.#memory = memory
  }

  /** Returns `program` as a `CompiledGraph` that keeps `frozen` on the device until it is closed. */
  async attach(program: DeviceProgram<Held>, frozen: NamedTensors = new Map()): Promise<CompiledGraph> {
    const constant = new Map<string, Held>()
    for (const [name, tensor] of frozen) {
      const entry = this.#frozen.get(tensor) ?? { held: this.#memory.upload(tensor), users: 0 }
      this.#frozen.set(tensor, entry)
      entry.users++
      const held = await entry.held
      if (held !== undefined) constant.set(name, held)
    }
    return {
      run: async (feeds, into) => (await program.run(feeds, constant, into)).outputs,
      runSeries: (series) => this.#runSeries(program, constant, series),
      close: async () => {
        await program.close()
        for (const tensor of frozen.values()) await this.#release(tensor)
      },
    }
  }

  async #release(tensor: Tensor): Promise<void> {
    const entry = this.#frozen.get(tensor)
    if (entry === undefined || --entry.users > 0) return
    this.#frozen.delete(tensor)
    const held = await entry.held
    if (held !== undefined) this.#memory.free(held)
  }

  async #runSeries(
    program: DeviceProgram<Held>,
    constant: ReadonlyMap<string, Held>,
    { shared, batches, onOutputs }: RunSeries,
  ): Promise<void> {
    const own = new Map<string, Held>()
    const changed = new Set<string>()
    try {
      for (const [name, tensor] of shared) {
        const held = constant.has(name) ? undefined : await this.#memory.upload(tensor)
        if (held !== undefined) own.set(name, held)
      }
      for await (const batch of batches) {
        const { outputs, next } = await program.run(
          new Map([...shared, ...batch]),
          new Map([...constant, ...own]),
        )
        for (const [name, held] of next) {
          const before = own.get(name)
          if (before !== undefined) this.#memory.free(before)
          own.set(name, held)
          changed.add(name)
        }
        onOutputs(outputs)
      }
      for (const [name, held] of own) {
        const tensor = shared.get(name)
        if (tensor !== undefined && changed.has(name)) await this.#memory.download(held, tensor)
      }
    } finally {
      for (const held of own.values()) this.#memory.free(held)
    }
  }
}
