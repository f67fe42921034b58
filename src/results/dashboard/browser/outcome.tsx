/** The first answers of a finished run: whether joining has paid, which model to use, and where it is. */
import { Fragment } from 'preact'
import type { ShownVerdict } from '../../status/run-content.ts'
import { maxListedMembers } from '../large-swarm.ts'
import { shortPeer } from '../member-view.ts'
import { answerText, type SiteOutcome } from '../outcome-view.ts'
import { drawGains } from '../scores/forest-plot.ts'
import type { SwarmView } from '../swarm-view.ts'
import { Figure } from './figure.tsx'
import { Card, Disclosure, Table } from './parts.tsx'

interface Props {
  readonly swarm: SwarmView
}

export function Outcome({ swarm }: Props) {
  const { outcomes, isRehearsal, status } = swarm
  const saved = outcomes.filter(({ models }) => models !== undefined)
  const hasTrained = isRehearsal || !status.swarm.evaluators?.includes(status.peer)
  const hasVerdicts = outcomes.some(({ verdict }) => verdict) || (saved.length > 0 && hasTrained)
  const width = hasVerdicts && saved.length > 0 ? 'half' : undefined
  return (
    <>
      {hasVerdicts && (
        <Card title="Has the swarm helped?" width={width}>
          <Verdicts swarm={swarm} />
        </Card>
      )}
      {saved.length > 0 && (
        <Card title={`Which model should ${isRehearsal ? 'each' : 'this'} site use?`} width={width}>
          <Models swarm={swarm} saved={saved} />
        </Card>
      )}
    </>
  )
}

function Verdicts({ swarm: { outcomes, isRehearsal, status } }: Props) {
  const verdicts = outcomes.flatMap(({ verdict }) => verdict ?? [])
  const own = outcomes.flatMap(({ name, verdict }) => (verdict?.gain ? { ...verdict.gain, name } : []))
  // A real site's page adds the gains that the other sites have published.
  const ownName = status.names?.[status.peer] ?? shortPeer(status.peer)
  const published = isRehearsal
    ? []
    : (status.comparisons?.gains ?? []).filter(({ name }) => name !== ownName)
  const gains = [...own, ...published]
  const answer = answerText(outcomes, isRehearsal)
  const sentences = verdicts.map(({ sentence }) => (
    <p key={sentence} class="fault">
      {sentence}
    </p>
  ))
  return (
    <>
      {answer !== undefined && <p class="answer">{answer}</p>}
      {verdicts.every(({ answer, cells }) => answer === undefined && cells === undefined) && (
        <p>
          So far, there is no comparison with training alone. The option --baseline makes one
          {isRehearsal ? '' : ', also after the run'}.
        </p>
      )}
      {verdicts.length === 1 && sentences}
      {gains.length > 0 && (
        <Figure
          name="gains"
          title="Each site's gain over training alone"
          draw={(width) => drawGains(gains, width)}
        />
      )}
      {verdicts.length > 1 && <Disclosure title="The verdict of each site">{sentences}</Disclosure>}
      {own.length === 0 && <StoredTable verdicts={verdicts} />}
    </>
  )
}

/** A run of 0.13.0 or earlier has stored its figures only as text, which cannot be plotted. */
function StoredTable({ verdicts }: { readonly verdicts: readonly ShownVerdict[] }) {
  const rows = verdicts.flatMap(({ cells }) => (cells ? [cells] : []))
  const titles = [...new Set(rows.flatMap(Object.keys))]
  if (titles.length === 0) return null
  return (
    <Disclosure title="The stored figures">
      <div style={{ overflowX: 'auto' }}>
        <Table<Record<string, string>>
          rows={rows}
          keyOf={(row) => rows.indexOf(row)}
          columns={titles.map((title) => ({ title, cell: (row) => row[title] || undefined }))}
        />
      </div>
      <p class="note">
        “Together” is the global model, and “own” the personalised one. A column that names no metric has the
        accuracy. Brackets hold 95 % confidence intervals, or under “gain own” those of 99.5 %.
      </p>
    </Disclosure>
  )
}

function Models({
  swarm: { status, isRehearsal },
  saved,
}: Props & { readonly saved: readonly SiteOutcome[] }) {
  const { signers = [], needed = 0 } = status.record ?? {}
  const sites = saved.map((site) => <SiteModels key={site.name} site={site} isOneOfMany={isRehearsal} />)
  return (
    <>
      {signers.length < needed && (
        <p class="warning">Too few members vouch for this global model. See “Who vouches for this model?”.</p>
      )}
      {saved.length > maxListedMembers ? (
        <Disclosure title={`The models of ${saved.length} sites`}>{sites}</Disclosure>
      ) : (
        sites
      )}
      <p class="note">
        {saved.some(({ models }) => models?.personalised) &&
          "The global model is the swarm's. A personalised model is made for one site, and suits only its data. "}
        {saved.some(({ models }) => models?.hasOnnx) && 'Beside each file is the same model in ONNX format.'}
      </p>
    </>
  )
}

interface SiteModelsProps {
  readonly site: SiteOutcome
  /** Whether to fold all but the choice and its path. */
  readonly isOneOfMany: boolean
}

function SiteModels({ site: { name, choice, models }, isOneOfMany }: SiteModelsProps) {
  const { global, personalised } = models ?? {}
  // Without a choice, the page cannot say which of two models is better.
  const model = personalised === undefined ? 'global' : choice?.model
  const paths = Object.entries({ global, personalised }).filter(([, path]) => path !== undefined)
  const others = paths.filter(([kind]) => kind !== model)
  const details = (
    <>
      {choice && choice.model === model && <p class="fault">{choice.reason}</p>}
      {others.map(([kind, path]) => (
        <Fragment key={kind}>
          <p class="note">The {kind} model</p>
          <code>{path}</code>
        </Fragment>
      ))}
    </>
  )
  return (
    <div class="site-models">
      {isOneOfMany ? (
        <p>
          {name}
          {model && ': '}
          {model && <b>the {model} model</b>}
        </p>
      ) : (
        model && <p class="answer">The {model} model.</p>
      )}
      {model && <code>{models?.[model]}</code>}
      {isOneOfMany && choice && others.length > 0 ? (
        <Disclosure title="Why, and the other model">{details}</Disclosure>
      ) : (
        details
      )}
    </div>
  )
}
