/** The compiled programs of one network. */
import type { CompiledGraph, Engine, NamedTensors } from '../engines/engine.ts'
import type { Graph } from '../graph/graph.ts'
import type { Signatures } from './feeds.ts'

/**
 * The maximum number of compiled programs that a network keeps. Training, evaluation and statistics need six with one
 * batch size, and a growing batch needs a new program in every step.
 */
const maxPrograms = 8

export interface Compiled {
  readonly program: CompiledGraph
  readonly signatures: Signatures
}

export class Programs {
  readonly #engine: Engine
  readonly #frozen: NamedTensors
  /** The most recently used program is last. */
  readonly #compiled = new Map<string, Compiled>()
  #lastUse: Promise<unknown> = Promise.resolve()

  /** @param frozen the inputs that are the same in all runs of all programs */
  constructor(engine: Engine, frozen: NamedTensors) {
    this.#engine = engine
    this.#frozen = frozen
  }

  /**
   * Waits until all earlier uses have ended, and passes the program for `key` to `action`. An engine allows only one
   * run at a time.
   *
   * @param build returns the graph, if no program for `key` is kept
   */
  use<Result>(
    key: string,
    build: () => Graph,
    action: (compiled: Compiled) => Promise<Result>,
  ): Promise<Result> {
    const result = this.#lastUse.then(async () => action(await this.#find(key, build)))
    this.#lastUse = result.catch(() => {})
    return result
  }

  /** Waits until all uses have ended, and frees the programs. The next use compiles its program again. */
  async close(): Promise<void> {
    await this.#lastUse
    const all = [...this.#compiled.values()]
    this.#compiled.clear()
    for (const { program } of all) await program.close()
  }

  async #find(key: string, build: () => Graph): Promise<Compiled> {
    const compiled = this.#compiled.get(key) ?? (await this.#compile(build()))
    this.#compiled.delete(key)
    this.#compiled.set(key, compiled)
    for (const [oldKey, { program }] of [...this.#compiled].slice(0, -maxPrograms)) {
      this.#compiled.delete(oldKey)
      await program.close()
    }
    return compiled
  }

  async #compile(graph: Graph): Promise<Compiled> {
    const { inputs, outputs } = graph
    return {
      program: await this.#engine.compile(graph, { frozen: this.#frozen }),
      signatures: { inputs, outputs },
    }
  }
}
