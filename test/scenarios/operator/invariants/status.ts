/** `medoid status` agrees with what has happened. */
import type { Life } from '../life.ts'
import type { Site } from '../site.ts'

export async function checkStatus(
  life: Life,
  site: Site,
  options = ['--data', site.folder],
  elsewhere = false,
): Promise<void> {
  const { code, text } = await life.type(site, ['status', ...options], { elsewhere })
  const { run } = life
  const ended = /(?:^peer .*\(|"ended":")(finished|stopped|failed)/m.exec(text)?.[1]
  const step = Number(/(?:^round +|"step":)(\d+)/m.exec(text)?.[1])
  const evidence = `${site.name}, exit ${code}: ${text.match(/^(?:peer|round) .*|.*[A-Z]_[A-Z].*/gm)?.join('\n') ?? text}`
  if (site.isRunning) {
    const isAlive = ended === undefined && !text.includes('DAEMON_NOT_RUNNING')
    life.expect(isAlive && (elsewhere || code === 0), 'status knows that a member runs', evidence)
  } else if (run.isFinished) {
    const failure = site.report?.failure?.code
    if (failure !== undefined)
      life.expect(text.includes(failure), 'status names the failure of a run', evidence)
    else
      life.expect(
        ended === 'finished' && step === site.report?.step && text.includes(`${run.swarm}`),
        'status shows a finished run',
        evidence,
      )
  } else if (!site.hasJoined)
    life.expect(run.after === 0 || step >= run.after, 'status forgets no finished rounds', evidence)
  else if ((site.model?.step ?? 0) < run.rounds)
    life.expect(code !== 0 && ended !== 'finished', 'status does not call a stopped run finished', evidence)
}
