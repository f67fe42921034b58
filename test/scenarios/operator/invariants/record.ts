/** The record and the model card agree with what has happened. */
import { readText } from '../files.ts'
import type { Life } from '../life.ts'
import type { Site } from '../site.ts'

/** The part of `verify --json` that is checked. */
interface Findings {
  readonly swarm: string
  readonly step: number
  readonly unobservedRounds?: readonly [first: number, last: number][]
  readonly members: readonly { peer: string; stated?: object; observed?: { trained: number } }[]
}

export async function checkRecord(life: Life, site: Site): Promise<void> {
  const files = [`${site.folder}/record.json`, `${site.folder}/model.safetensors`]
  const signers = life.members.flatMap(({ peer }) => ['--signer', peer])
  const { code, output, text } = await life.type(site, ['verify', ...files, ...signers, '--json'])
  life.expect(code === 0, "verify accepts an honest swarm's model", `${site.name}: ${text.slice(-400)}`)
  if (code !== 0) return
  const findings: Findings = JSON.parse(output)
  const { swarm, step } = findings
  life.expect(
    swarm === life.run.swarm && step === site.model?.step,
    'the record is that of the last run',
    `round ${step}, model ${site.model?.step}`,
  )
  for (const member of life.members) checkRounds(life, member, findings)
  const absent = findings.members.find(({ peer }) => peer === life.run.absent?.peer)
  life.expect(!absent?.observed?.trained, 'the record invents no rounds', JSON.stringify(absent))
  await life.type(site, ['verify', `${site.folder}/record.json`, '--card', 'card.md'])
  checkCard(life, readText(site.file('card.md')))
}

function checkRounds(life: Life, site: Site, { members, step, unobservedRounds = [] }: Findings): void {
  const { run, setup } = life
  const { observed, stated } = members.find(({ peer }) => peer === site.peer) ?? {}
  life.expect(stated, 'the record has the statement of each member', site.name)
  const events = site.events('trained').filter(({ start }) => start >= run.firstStart)
  life.expect(!site.isEvaluator || events.length === 0, 'an evaluator never trains', site.name)
  const known = setup.kind === 'script' || site.isEvaluator ? events.length : step - run.after
  const trained = observed?.trained ?? 0
  const evidence = `${site.name} trained ${known} rounds: ${JSON.stringify(observed)}`
  life.expect(trained <= known, 'the record invents no rounds', evidence)
  // Only an upgrade excuses rounds that nobody has observed.
  const unknown =
    setup.release === undefined
      ? 0
      : unobservedRounds.reduce((sum, [first, last]) => sum + last - first + 1, 0)
  // An early end may cut off the round under way.
  const least = Math.min(known, step - run.after)
  if (!run.isDisturbed && !life.has('idles'))
    life.expect(trained + unknown >= least, 'the record denies no rounds', evidence)
}

function checkCard(life: Life, card: string): void {
  for (const { name, peer } of life.contributors)
    life.expect(
      card.includes(peer.slice(-6)) || card.includes(name),
      'the card names all who trained the model',
      name,
    )
  const claim = /"data":"(?!own)\w+"/.exec(card)
  life.expect(claim === null, 'the card names no data that were not used', `${claim}`)
  const verdict = /## Verdict\n([^#]*)/.exec(card)?.[1] ?? ''
  life.expect(/\b(?:keys?|signers?)\b/i.test(verdict), 'a verdict without known keys says so', verdict.trim())
  const spent = [...life.contributors].flatMap((site) =>
    [...site.epsilons.values()].map(({ spent }) => spent),
  )
  const stated = [...card.matchAll(/([\d.]+) at delta/g)].map(([, epsilon]) => Number(epsilon))
  // After `init --from`, the record cannot know what the first weights have cost. It must then state no bound at all.
  const isUnknown = card.includes('began with the weights') && /unknown \\?\(the last run alone/.test(card)
  life.expect(
    isUnknown ? stated.length === 0 : Math.max(0, ...stated) >= Math.max(0, ...spent) - 0.01,
    "the card's epsilon covers all runs",
    `${stated} after ${spent}`,
  )
}
