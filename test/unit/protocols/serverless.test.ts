/** In every protocol without servers, a peer ends if its model is not finite. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseProtocol, protocolTable } from '../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { runProtocol } from './protocol-swarm.ts'

test('a peer whose model is not finite ends with AGREEMENT_DIVERGED', async () => {
  for (const protocol of Object.keys(protocolTable).filter((name) => parseProtocol(name).trainer === 'peer'))
    await assert.rejects(
      runProtocol({ protocol, n: 6, f: 1, steps: 5, rate: 1e30 }),
      (error) => isCodedError(error, 'AGREEMENT_DIVERGED'),
      `${protocol} must throw AGREEMENT_DIVERGED, as takeLocalStep in src/protocols/serverless.ts does`,
    )
})
