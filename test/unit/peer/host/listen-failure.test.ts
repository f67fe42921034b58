import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listenFailure } from '../../../../src/peer/host/listen-failure.ts'

test('each failure to listen becomes one line with its cause', () => {
  for (const [line, expected] of [
    ['listen EADDRNOTAVAIL: address not available 192.0.2.1:80', /does not have that address.*--announce/],
    ['listen EACCES: permission denied 192.0.2.1:80', /may not open that port/],
    ['listen EMFILE: too many open files', /: listen EMFILE: too many open files\. Choose/],
  ] as const) {
    const cause = new Error(
      `Some addresses failed:\n\n  /ip4/192.0.2.1/tcp/80: Error: ${line}\n      at listen`,
    )
    const { message } = listenFailure(['/ip4/127.0.0.1/tcp/0', '/ip4/192.0.2.1/tcp/80'], cause)
    assert.match(message, /^PEER_CANNOT_LISTEN: Cannot listen on \/ip4\/192\.0\.2\.1\/tcp\/80: .*$/)
    assert.match(message, expected)
  }
})
