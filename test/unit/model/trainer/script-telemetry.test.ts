/** docs/guides/privacy.md, "Connections and files", names these variables. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scriptEnvironment } from '../../../../src/model/trainer/script-environment.ts'

test("a script's libraries send no telemetry, unless the operator has set their variables", (t) => {
  const environment = t.mock.property(process, 'env', {})
  assert.partialDeepStrictEqual(scriptEnvironment('socket', {}), {
    ORT_DISABLE_TELEMETRY: '1',
    FLWR_TELEMETRY_ENABLED: '0',
    HF_HUB_DISABLE_TELEMETRY: '1',
  })
  environment.mock.mockImplementation({ FLWR_TELEMETRY_ENABLED: '1' })
  assert.equal(scriptEnvironment('socket', {}).FLWR_TELEMETRY_ENABLED, '1')
})
