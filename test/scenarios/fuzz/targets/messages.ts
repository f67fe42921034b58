/** The messages in JSON of joiners, members and training scripts, and the addresses in them. */

import assert from 'node:assert/strict'
import type { z } from 'zod'
import { startNoteSchema } from '../../../../src/daemon/attendance/start-notes.ts'
import { globalChannel, ownChannel } from '../../../../src/daemon/run/score-channels.ts'
import { signedModelSchema } from '../../../../src/daemon/start/signed-model.ts'
import { publicationSchema } from '../../../../src/daemon/state/stored-scores.ts'
import { figuresOfCases } from '../../../../src/data/class-figures.ts'
import { decodeSummary } from '../../../../src/data/decode-facts.ts'
import { combineSummaries } from '../../../../src/data/shared-facts.ts'
import { parseScriptMessage } from '../../../../src/model/trainer/messages.ts'
import { sharedFactsSchema } from '../../../../src/model/trainer/stated-facts.ts'
import {
  answerSchema,
  BadFrameError,
  joinerRequestSchema,
  parseFrame,
} from '../../../../src/peer/membership/admission-frames.ts'
import { processProtocol } from '../../../../src/peer/membership/duplicate-key.ts'
import { RosterHistory } from '../../../../src/peer/membership/roster-history.ts'
import { rosterProtocol } from '../../../../src/peer/membership/roster-sync.ts'
import { verifyDocument } from '../../../../src/peer/membership/swarm-document.ts'
import { helloSchema } from '../../../../src/peer/messages/greeter.ts'
import { inventoryProtocol } from '../../../../src/peer/messages/inventory.ts'
import { dialableAddresses } from '../../../../src/peer/network/addresses.ts'
import { parseInvitation } from '../../../../src/peer/network/invitation.ts'
import { attestationProtocol } from '../../../../src/peer/services/attestations.ts'
import { blocksProtocol } from '../../../../src/peer/services/file-blocks.ts'
import { firstModelNoteSchema } from '../../../../src/peer/services/first-model-notes.ts'
import { fileProtocol } from '../../../../src/peer/services/member-files.ts'
import { noteSchema } from '../../../../src/peer/services/member-notes.ts'
import { measurementSchema, resultsSchema } from '../../../../src/peer/services/published-metrics.ts'
import { drawGains } from '../../../../src/results/dashboard/scores/forest-plot.ts'
import { recordProtocol } from '../../../../src/results/record/exchange.ts'
import { poolScores } from '../../../../src/results/scores/pool-scores.ts'
import { pooledScoresSchema } from '../../../../src/results/scores/pooled-scores.ts'
import { oneOf, refusing, type Target } from '../target.ts'

const peer = '12D3KooWGzh4qJcVqYnFqg5g2k6Jrk9VUS1nNw6WnFzGnNzB5mZ1'

/** A history that takes every signature for valid, so that inputs reach the code behind this check. */
const history = () =>
  new RosterHistory({
    first: { swarmId: '0'.repeat(64), run: '0'.repeat(32), members: [{ peer, role: 'peer' }] },
    role: 'peer',
    maxAttackers: () => 0,
    isForAll: () => true,
    verify: () => true,
  })

function frame<T>(schema: z.ZodType<T>, use: (value: T) => unknown = () => {}): Target {
  const decode = refusing((bytes) => use(parseFrame(schema, bytes)))
  return async (bytes) => {
    try {
      return await decode(bytes)
    } catch (error) {
      if (error instanceof BadFrameError) return false
      throw error
    }
  }
}

/** One false summary among four must not move the facts. */
function summary(bytes: Buffer): boolean {
  const decoded = decodeSummary(bytes)
  if (decoded === undefined) return false
  const honest = {
    numbers: new Map([['x', { mean: 1, deviation: 2 }]]),
    terms: new Map([['y', ['a']]]),
    words: new Map([['w', 0.5]]),
  }
  assert.deepEqual(combineSummaries([honest, decoded, honest, honest], 1), honest)
  return true
}

function address(bytes: Buffer): boolean {
  const [kept] = dialableAddresses(peer, [bytes.toString()], false)
  assert.doesNotMatch(kept ?? '', /^\/(?:unix\/|\w+\/(?:127\.[\d.]+|169\.254\.[\d.]+|::1|localhost)\/)/)
  return kept !== undefined
}

/** Whatever cases the decoder accepts must have figures. */
function scriptCases(bytes: Buffer): boolean {
  const message = parseScriptMessage(`{"kind":"evaluated","cases":${bytes}}`)
  if (typeof message === 'string' || message.kind !== 'evaluated') return false
  const { scored, losses = [] } = message.cases ?? {}
  assert.ok([...losses, ...(scored?.logOdds ?? [])].every(Number.isFinite))
  if (scored === undefined) return true

  const { count, auc } = figuresOfCases(scored)
  assert.equal(count, scored.labels.length)
  assert.ok(auc === null || (Number(auc) >= 0 && Number(auc) <= 1))
  return true
}

/** Whatever report passes the check must give finite results. */
function publishedScores({ publication }: { readonly publication?: unknown }): void {
  const { report } = publicationSchema.safeParse(publication).data ?? {}
  if (report !== undefined) pooledScoresSchema.parse(poolScores([{ name: 'site', report }], 0)[0])
}

export const fuzz = oneOf(
  frame(joinerRequestSchema),
  frame(answerSchema, (answer) => answer.is === 'document' && verifyDocument(answer.document)),
  frame(helloSchema),
  frame(measurementSchema),
  frame(rosterProtocol.request, ({ proven }) => proven && history().add(proven)),
  frame(processProtocol.answer),
  frame(fileProtocol.request),
  summary,
  address,
  (bytes) => typeof parseScriptMessage(bytes.toString()) !== 'string',
  refusing((bytes) => parseInvitation(bytes.toString())),
  frame(rosterProtocol.answer),
  frame(processProtocol.request),
  frame(noteSchema),
  frame(resultsSchema),
  frame(sharedFactsSchema),
  frame(blocksProtocol.answer),
  frame(recordProtocol.request),
  frame(recordProtocol.answer),
  frame(attestationProtocol.request),
  frame(attestationProtocol.answer),
  frame(startNoteSchema),
  frame(inventoryProtocol.request),
  frame(inventoryProtocol.answer),
  frame(firstModelNoteSchema),
  scriptCases,
  frame(globalChannel.exchange.request, publishedScores),
  frame(globalChannel.copies.request),
  frame(globalChannel.copies.answer),
  frame(ownChannel.copies.answer, ({ copy }) => {
    const gain = copy?.publication.gain
    if (gain) assert.doesNotMatch(drawGains([{ ...gain, metric: 'auc', name: 'site' }]), /NaN|Infinity/)
  }),
  frame(signedModelSchema),
)
