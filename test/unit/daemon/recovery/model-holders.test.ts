import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ModelDownload } from '../../../../src/daemon/recovery/model-download.ts'
import { type ModelHoldersOptions, modelHolders } from '../../../../src/daemon/recovery/model-holders.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { answered, failed } from '../../../../src/peer/membership/json-call.ts'
import type { FileRequest } from '../../../../src/peer/services/member-files.ts'

const model = { step: 7, digest: 'ab' }

/** Asks a member whose calls fail for 10 s. */
function attest(isConnected: (ms: number) => boolean) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const holders = modelHolders({
    peers: ['b'],
    dimension: 1,
    clock,
    isConnected: () => isConnected(clock.now()),
    ask: async () => (clock.now() < 10_000 ? failed : answered({ model })),
    fetchFile: () => assert.fail('an attestation needs no download'),
  })
  return virtual.until(holders.attest('b', new AbortController().signal))
}

test('a failed call is repeated while the member is connected', async () => {
  assert.deepEqual(await attest(() => true), model)
  assert.equal(await attest((ms) => ms < 5_000), undefined)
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
