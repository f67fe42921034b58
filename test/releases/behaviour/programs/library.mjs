// A program of the first release: it combines vectors, handles errors, and runs a peer.
import * as medoid from 'medoid'

const vectors = [1, 2, 3, 5, 8, 13, 100].map((x) => Float32Array.of(x, -2 * x))
const exact = {}
for (const rule of ['median', 'trmean', 'krum', 'bulyan', 'nnm>trmean'])
  exact[rule] = Array.from(medoid.aggregate(vectors, { rule, f: 1 }), (x) => x.toFixed(3)).join(' ')

const mistakes = {
  'an unknown rule': async () => medoid.aggregate(vectors, { rule: 'nothing', f: 1 }),
  'too few vectors': async () => medoid.aggregate(vectors, { rule: 'krum', f: 5 }),
  'a missing swarm file': () => medoid.readSwarmFile('missing.yaml'),
  'no peer': () => medoid.askStatus('missing'),
}
const shaped = {}
for (const [name, mistake] of Object.entries(mistakes))
  exact[name] = await mistake().catch((error) => error instanceof medoid.CodedError && error.code)

// f7370257 had no `checkSettings`.
const input = {
  n: 1,
  f: 0,
  training: { steps: 2 },
  agreement: { rule: 'nnm>trmean' },
  evaluation: { samples: 100 },
}
const origin = medoid.checkSettings
  ? { settings: medoid.checkSettings(input) }
  : { swarm: medoid.resolveSwarm(input) }
shaped.report = await medoid.runDaemon({
  ...{ data: 'a', origin: { kind: 'found', ...origin }, listen: ['/ip4/127.0.0.1/tcp/0'], announce: [] },
  ...{ backend: 'cpu', outsideProof: false, log: medoid.silentLog, signal: new AbortController().signal },
})
console.log(JSON.stringify({ exact, shaped }))
