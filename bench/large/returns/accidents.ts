/** What can happen to a site. Each accident begins just after a round has ended. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Prediction } from './prediction.ts'
import type { Site } from './site.ts'

export interface AccidentContext {
  /** The options with which a site joins. */
  readonly invitation: readonly string[]
  readonly prediction: Prediction
  readonly outageMs: number
  until(condition: () => boolean): Promise<void>
  log(text: string): void
}

export interface Accident {
  /** Whether the site must download the model. */
  readonly downloads: boolean
  strike(site: Site, context: AccidentContext): Promise<void>
}

async function restart(site: Site, { invitation }: AccidentContext): Promise<void> {
  await site.kill()
  site.start(invitation)
}

/** Takes the link down once a quarter of a transfer of `bytes` has arrived. */
async function dropDuring(
  bytes: number,
  site: Site,
  { until, log, outageMs }: AccidentContext,
): Promise<void> {
  const before = site.traffic.received
  const share = () => (site.traffic.received - before) / bytes
  await until(() => share() >= 0.25)
  await site.setLinkDown(true)
  await sleep(outageMs)
  await site.refresh()
  log(`the link returns; it dropped at ${Math.round(100 * share())} % of the predicted transfer`)
  await site.setLinkDown(false)
}

export const accidents: Readonly<Record<string, Accident>> = {
  late: { downloads: true, strike: async (site, { invitation }) => void site.start(invitation) },
  kill: { downloads: true, strike: restart },
  drop: { downloads: false, strike: (site, context) => dropDuring(context.prediction.round, site, context) },
  'kill-and-drop': {
    downloads: true,
    async strike(site, context) {
      await restart(site, context)
      await dropDuring(context.prediction.comeback, site, context)
    },
  },
}
