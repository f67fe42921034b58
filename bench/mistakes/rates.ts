/** Counts the runs in which the right site is told, and those in which a sound one is named. */
import { type Conditions, type Found, findingsOf } from './replay.ts'
import type { Trace } from './swarm.ts'

/** The attacker, or else each sound site in turn, publishes extreme figures or none. */
function liesIn({ run, peers }: Trace): Conditions[] {
  const sites = run.attacker
    ? [run.attacker.site]
    : [...peers.keys()].filter((site) => !run.faulty.includes(site))
  const claims = [{}, ...[0, 1].flatMap((fit) => [0, 1e9].map((spread) => ({ fit, spread })))]
  return sites.flatMap((site) => claims.map((claim) => ({ liar: { site, ...claim } })))
}

function outcomeOf(trace: Trace, conditions: Conditions) {
  const { faulty, attacker, mistake } = trace.run
  const found = findingsOf(trace, conditions)
  // A false finding about a column must not count as the detection of wrong labels.
  const isRight = ({ about, code }: Found) =>
    about === (faulty[0] ?? attacker?.site) && (code !== 'FINDING_UNITS' || mistake === 'units')
  const unsound = [...faulty, attacker?.site, conditions.liar?.site]
  return {
    'site told': found.some((one) => isRight(one) && one.by === one.about),
    'others told': found.some((one) => isRight(one) && one.by !== one.about),
    'sound site named': found.some(({ about }) => !unsound.includes(about)),
  }
}

export function printRates(traces: readonly Trace[]): void {
  const cases: Record<string, (trace: Trace) => Conditions[]> = {
    'All honest members publish': () => [{}],
    'Nobody publishes': () => [{ isSilent: true }],
    'Only test labels are seen, as with a script': () => [{ isScript: true }],
    'One member tells the worst lie for each run': liesIn,
  }
  for (const [title, conditionsOf] of Object.entries(cases)) {
    const rows = Array.from(
      Map.groupBy(traces, ({ run }) => run.name),
      ([kind, some]) => {
        const runs = some.map((trace) => conditionsOf(trace).map((one) => outcomeOf(trace, one)))
        const count = (name: keyof ReturnType<typeof outcomeOf>, under: 'every' | 'some') => ({
          [name]: runs.filter((outcomes) => outcomes[under]((one) => one[name])).length,
        })
        const told = { ...count('site told', 'every'), ...count('others told', 'every') }
        return { kind, runs: runs.length, ...told, ...count('sound site named', 'some') }
      },
    )
    console.log(title)
    console.table(rows)
  }
}
