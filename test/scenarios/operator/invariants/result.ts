/** At the end of a run, exit codes, reports and files agree with what has happened. */
import { join, resolve } from 'node:path'
import { readJson, readModel } from '../files.ts'
import { type Life, lastWords } from '../life.ts'
import type { Site } from '../site.ts'
import { checkNothingLost } from './nothing-lost.ts'
import { checkRecord } from './record.ts'
import { checkStatus } from './status.ts'
import { checkFinalModel } from './training-kept.ts'

export async function checkResult(life: Life): Promise<void> {
  checkNothingLost(life)
  for (const site of life.members) {
    checkReport(life, site)
    checkBest(life, site)
    checkPublished(life, site)
    if (life.setup.kind === 'script') checkFindings(life, site)
    if (life.setup.kind === 'script') checkSavedFile(life, site)
    if (life.setup.kind === 'script') checkFinalModel(life, site)
    if (life.setup.kind === 'private') checkEpsilon(life, site)
  }
  // Each command costs a process, so the members take turns.
  const site = life.member(life.processes.length)
  await checkStatus(life, site)
  await checkRecord(life, site)
}

function checkFindings(life: Life, { name, peer, report }: Site): void {
  const found = report?.warnings?.filter(({ about }) => about === peer).map(({ code }) => code) ?? []
  const evidence = `${name}: ${found}`
  // The loss of train.py does rise once the score has passed its optimum.
  const isTrue = (code: string) =>
    code === 'FINDING_WORSE' && Number(report?.evaluation?.metrics?.score) > 7.25
  if (!life.has('exchanged-labels'))
    life.expect(found.every(isTrue), 'a sound member gets no finding', evidence)
  else if (report?.evaluation?.fromScript === 'evaluation' && report.evaluation.step >= 8)
    life.expect(`${found}` === 'FINDING_EXCHANGED', 'exchanged labels are reported once', evidence)
}

function checkReport(life: Life, site: Site): void {
  const { run, members } = life
  const { report, model, process } = site
  if (!report || !model || !process) life.giveUp('a finished member has a model', site.name)
  const said = `${site.name}: ${lastWords(process)}`
  if (life.has('fails-afterwards'))
    life.expect(JSON.stringify(report).includes('no room'), "the report has the script's failure", said)
  else life.expect(process.child.exitCode === 0 && !report.failure, 'a good run exits with 0', said)

  const votes = members
    .flatMap((member) => member.events('voted'))
    .filter(({ start }) => start >= run.firstStart)
  // A vote ends a paused run without its stalled round.
  const stalled = run.isDisturbed ? 1 : 0
  const earliest = Math.min(
    run.rounds,
    (run.endVotedIn ?? Infinity) - 1,
    ...votes.map(({ round = 0 }) => round - stalled),
  )
  const steps = `${site.name}: report ${report.step}, model ${model.step}, agreed ${earliest} to ${run.rounds}`
  life.expect(
    report.step >= earliest && (run.isDisturbed || report.step <= run.rounds),
    'a run has the agreed rounds',
    steps,
  )
  if (run.endVotedIn !== undefined && run.endVotedIn < run.rounds - 4)
    life.expect(report.step < run.rounds, 'a vote of all ends the run', steps)
  life.expect(
    model.step === report.step && model.swarm === run.swarm,
    'the model is that of the report',
    steps,
  )
  life.expect(model.weights === life.member(0).model?.weights, 'all members have one model', site.name)
  const listed = report.members.map(({ peer }) => peer).sort()
  life.expect(
    `${listed}` ===
      `${members
        .concat(run.absent ?? [])
        .map(({ peer }) => peer)
        .sort()}`,
    'the report lists the members',
    `${listed}`,
  )
  if (life.setup.isNamed)
    life.expect(report.names?.[site.peer] === site.name, 'a member keeps its name', site.name)
  life.expect(report.faults.length === 0, 'no honest member is blamed', JSON.stringify(report.faults))
  if (report.ownModel)
    life.expect(
      readModel(resolve(site.home, report.ownModel.path))?.swarm === run.swarm,
      'the reported own model is current',
      said,
    )
}

function checkPublished(life: Life, site: Site): void {
  const { peer, report, starts, process } = site
  const hasChosen = starts.some(({ process }) => process.args.includes('--publish-metrics'))
  // Members that are started after the end need not meet.
  const isDue = process?.args.includes('--publish-metrics') && report?.stepMs.length && !life.run.isDisturbed
  for (const other of life.members.filter((one) => one !== site)) {
    const { published } = other.report?.members.find((one) => one.peer === peer) ?? {}
    const [got, sent] = [published, report?.evaluation].map((one) =>
      JSON.stringify([one?.step, one?.samples, one?.metrics]),
    )
    if (!hasChosen) life.expect(published === undefined, 'a member publishes only if asked to', `${got}`)
    if (isDue && report.evaluation?.fromScript !== 'training')
      life.expect(got === sent, 'published metrics arrive', `${other.name}: ${got} for ${sent}`)
  }
}

const sumOf = (values: readonly number[] = []) => values.reduce((sum, value) => sum + value, 0)
const isNear = (a = Number.NaN, b = Number.NaN) => Math.abs(a - b) < 1e-4

function checkSavedFile(life: Life, site: Site): void {
  const saved = readJson<{ w: number[]; head: number[] }>(site.file('saved.json'))
  const final = site.model?.tensor('w')
  life.expect(
    `${saved?.w}` === `${final}`,
    "the script's file has the swarm's model",
    `${site.name}: ${saved?.w} for ${final}`,
  )
  const phase = readJson<string>(site.file('in-loop.json')) ?? 'swarm'
  life.expect(phase === 'swarm', "only the swarm's run saves within the block", `${site.name}: ${phase}`)
  const head = site.events('trained').at(-1)?.head ?? 0
  life.expect(
    (saved?.head[0] ?? 0) >= head,
    'local tensors keep their training',
    `${site.name} saved ${saved?.head} after ${head}`,
  )
  const score = site.report?.evaluation?.metrics?.score
  if (!life.has('never-evaluates'))
    life.expect(
      isNear(score, sumOf(final)),
      'the report measures the final model',
      `${site.name}: ${score} for ${final}`,
    )
}

function checkBest(life: Life, site: Site): void {
  const choice = site.starts.at(-1)?.best
  const { best, evaluation } = site.report ?? {}
  if (choice === undefined || (!best && /warn.*--best/.test(`${site.process?.errors}`))) return
  const evidence = `${site.name}, --best ${choice}: ${JSON.stringify(best)}`
  const kept = best && readModel(join(best.path, 'model.safetensors'))
  life.expect(kept && kept.step === best?.step, 'the best round is kept', evidence)
  if (best === undefined || life.setup.kind !== 'script') return
  const metric = choice === 'loss' ? 'loss' : 'score'
  const isBetter = (value = 0) => (choice.startsWith('max:') ? value - best.value : best.value - value) > 1e-4
  const all = site.events('evaluated')
  const competing = all.filter(({ start }) =>
    site.starts.some(({ id, best }) => id === start && best === choice),
  )
  // A round that was measured under another choice may stay only if no trained model beats it.
  const hasWon =
    competing.some((event) => isNear(event[metric], best.value)) ||
    !all.some((event) => event.score !== all[0]?.score && isBetter(event[metric]))
  const last = metric === 'loss' ? evaluation?.loss : evaluation?.metrics?.score
  life.expect(hasWon && !isBetter(last ?? best.value), 'the best round is the best', evidence)
  if (metric === 'score')
    life.expect(isNear(sumOf(kept?.tensor('w')), best.value), 'the best round is kept', evidence)
}

function checkEpsilon(life: Life, site: Site): void {
  const { privacy } = site.report ?? {}
  if (privacy === undefined) life.giveUp('a private run reports its epsilon', site.name)
  const limit = life.run.epsilon ?? 3
  site.epsilons.set(`${life.run.swarm}`, { limit, spent: privacy.epsilon })
  const runs = [...site.epsilons.values()]
  const evidence = `${site.name}: ${JSON.stringify({ runs, privacy })}`
  life.expect(privacy.epsilon <= limit + 1e-6, "a run keeps to its member's epsilon", evidence)
  life.expect(
    runs.every(({ spent }) => privacy.total >= spent - 1e-6),
    'the total epsilon covers each run',
    evidence,
  )
  life.expect(
    privacy.total <= sumOf(runs.map(({ limit }) => limit)) + 1e-6,
    'the total epsilon is at most the sum',
    evidence,
  )
}
