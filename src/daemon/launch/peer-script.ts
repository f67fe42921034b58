/** A peer's training script from its start to its end, for `medoid up --trainer` and for `runDaemon`. */
import { daemonError } from '../../daemon/errors.ts'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { logLineOf } from '../../util/log.ts'
import { StaleLocalTensors } from '../state/stale-local-tensors.ts'
import { prepareScript, type TrainerFlags } from './up-trainer.ts'

interface PeerScriptOptions extends Omit<TrainerFlags, 'onStart'> {
  readonly onTrained?: Trainer['onTrained']
}

export class PeerScript {
  /** Undefined until the script has started. */
  trainer: Trainer | undefined
  readonly #options: PeerScriptOptions
  readonly #localTensors: StaleLocalTensors

  constructor(options: PeerScriptOptions) {
    this.#options = options
    this.#localTensors = new StaleLocalTensors(options.data, options.log)
  }

  /** Returns the options with which the daemon trains by the script. @throws MODEL_TRAINER_* */
  prepare(origin: SwarmOrigin): ReturnType<typeof prepareScript> {
    const { onTrained, ...flags } = this.#options
    const onStart = (trainer: Trainer) => {
      this.trainer = trainer
      trainer.onTrained = (round, metrics) => {
        onTrained?.(round, metrics)
        if (trainer.trainsLocal) this.#localTensors.afterTraining(true)
      }
    }
    return prepareScript(origin, { ...flags, onStart })
  }

  /** Ends the script of a member that has failed or was stopped. The code after its loop takes any model for the final one. */
  async interrupt(error: unknown, status: DaemonStatus | undefined): Promise<void> {
    const { trainer } = this
    const { log, signal } = this.#options
    if (trainer === undefined) return
    if (!signal?.aborted || status === undefined || status.step === 0) return trainer.abort(reasonOf(error))
    if (status.phase === 'done' && !status.comparesModels) return trainer.close()

    const notice = daemonError({
      code: 'DAEMON_INTERRUPTED',
      step: status.step,
      steps: status.swarm.steps,
    })
    log.warn(...logLineOf(notice))
    await trainer.abort(notice.message)
  }

  async close(): Promise<void> {
    await this.trainer?.close()
    this.#localTensors.afterLoop()
  }
}
