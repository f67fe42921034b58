/** The parameters by which a tracker compares runs. */
import type { SwarmState } from '../../results/status/run-content.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { withoutCredentials } from '../../util/credentials.ts'

export type TrackedParameters = Readonly<Record<string, string | number | boolean>>

export function trackedParameters(
  { peers, settings }: SwarmState,
  swarm: DaemonStatus['swarm'],
): TrackedParameters {
  const { protocol, rule, model, n, f } = swarm
  const config = Object.entries(settings?.config ?? {}).map(([key, value]) => [`config.${key}`, value])
  const attacks = peers.flatMap(({ status }) => status?.attack ?? [])
  // MLflow cannot change a parameter, so the attack waits until all members of a rehearsal have started.
  const staged = peers.every(({ status }) => status !== undefined) && {
    attack: [...new Set(attacks)].join(', ') || 'none',
    attackers: attacks.length,
  }
  return asParameters({
    protocol,
    rule: rule || undefined,
    model,
    n,
    f,
    seed: settings?.seed,
    ...Object.fromEntries(config),
    ...staged,
  })
}

/** Leaves out absent values, writes a list as JSON, and hides credentials. */
export function asParameters(values: Readonly<Record<string, unknown>>): TrackedParameters {
  const present = Object.entries(values).filter(([, value]) => value !== undefined && value !== null)
  return Object.fromEntries(present.map(([name, value]) => [name, asParameter(name, value)]))
}

function asParameter(name: string, value: unknown): TrackedParameters[string] {
  if (typeof value === 'number' || typeof value === 'boolean') return value
  // A credential may be known only by its name, such as `config.hf_token`.
  const assignment = withoutCredentials(
    `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  return assignment.slice(assignment.indexOf('=') + 1)
}
