import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ModelDownload } from '../../../../src/daemon/recovery/model-download.ts'
import { type ModelHoldersOptions, modelHolders } from '../../../../src/daemon/recovery/model-holders.ts'
import { answered, type CallResult, failed, unsupported } from '../../../../src/peer/membership/json-call.ts'
import type { AttestationAnswer } from '../../../../src/peer/services/attestations.ts'
import type { FileRequest } from '../../../../src/peer/services/member-files.ts'
import { VirtualClock } from '../../../../src/research/simulator/virtual-clock.ts'

interface Holder {
  /** Its answer from 10 s on. */
  readonly answer: AttestationAnswer | undefined
  /** How calls end without that answer. */
  readonly otherwise?: CallResult<never>
  /** When its file begins to arrive, with a model of step 7. */
  readonly fileAtMs: number
}

/** A member without a trained model refuses its file, and the download tries again and again. */
const never = 3_600_000

async function attest({ answer, fileAtMs, otherwise = unsupported }: Holder) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const downloads: FileRequest[] = []
  const holders = modelHolders({
    peers: ['b'],
    dimension: 1,
    clock,
    isConnected: () => true,
    greeter: { states: new Map([['b', { isGreeted: true }]]) } as unknown as ModelHoldersOptions['greeter'],
    ask: async () => (clock.now() < 10_000 || !answer ? otherwise : answered(answer)),
    async fetchFile(_, request) {
      const { signal } = request
      downloads.push(request)
      await clock.sleep(fileAtMs, { signal })
      signal.throwIfAborted()
      return Uint8Array.of(7, 0, 0, 0)
    },
  })
  const attestation = await virtual.until(holders.attest('b', new AbortController().signal))
  return { attestation, atMs: clock.now(), downloads, holders }
}

test('a member that is restarting and serves no model is asked again', async () => {
  for (const model of [{ step: 0, digest: 'ab' }, undefined]) {
    const { attestation, atMs, downloads } = await attest({ answer: { model }, fileAtMs: never })
    assert.deepEqual(attestation, model)
    assert.ok(atMs < 12_000)
    assert.ok(downloads[0]?.signal.aborted)
  }
})

test('a later answer also shows that the member can send the very model that it has attested', async () => {
  const answer = { model: { step: 7, digest: 'ab' }, unawareStep: 0 }
  const { holders, downloads } = await attest({ answer, fileAtMs: never })
  const download = new ModelDownload({ dimension: 1 })
  await assert.rejects(holders.fetch('b', AbortSignal.abort(), { digest: 'ab', download }))
  assert.equal(downloads[1]?.digest, 'ab')
})

test('a member without attestations shows its step in one download, however slow that is', async () => {
  const { attestation, downloads } = await attest({ answer: undefined, fileAtMs: 90_000 })
  assert.deepEqual(attestation, { step: 7, digest: undefined })
  assert.equal(downloads.length, 1)
})

test('a failed call is repeated, and does not pass for a release without attestations', async () => {
  const model = { step: 7, digest: 'ab' }
  const { attestation, downloads } = await attest({ answer: { model }, fileAtMs: 0, otherwise: failed })
  assert.deepEqual([attestation, downloads], [model, []])
})

test('a final model continues without a digest, and any model that no digest covers must be finite', async () => {
  const requests: FileRequest[] = []
  const fetch = (value: number, download?: ModelDownload) =>
    modelHolders({
      dimension: 1,
      async fetchFile(_: string, request: FileRequest) {
        requests.push(request)
        request.sink?.append(new Uint8Array(Float32Array.of(0, value).buffer))
      },
    } as unknown as ModelHoldersOptions).fetch(
      'b',
      new AbortController().signal,
      download && { digest: undefined, download },
    )
  assert.deepEqual(await fetch(1), { step: 0, parameters: Float32Array.of(1) })
  assert.equal(await fetch(Number.NaN), undefined)
  assert.equal(await fetch(Number.NaN, new ModelDownload({ dimension: 1 })), undefined)
  assert.deepEqual(
    requests.map(({ isFinal }) => isFinal),
    [false, false, true],
  )
})
