import { StatusTracker } from '../../../src/daemon/status/status-tracker.ts'

/** Of one of three members that are to learn. */
export function threeMemberTracker(): StatusTracker {
  const made = new StatusTracker(
    {
      peer: 'p1',
      swarm: {
        id: '00',
        name: 'test',
        n: 3,
        f: 1,
        servers: [],
        steps: 9,
        model: 'mlp',
        protocol: 'learn',
        profile: 'practical',
        rule: 'nnm>trmean',
        modelRule: 'trmean',
        combines: [],
      },
      standing: 'proven',
      outsideProof: false,
    },
    {
      addresses: () => ['/ip4/127.0.0.1/tcp/1'],
      bytes: () => ({ bytesIn: 5, bytesOut: 6 }),
      faults: () => [
        { peer: 'p3', code: 'CODEC_NOT_FINITE', message: 'sent a vector that is not finite', count: 2 },
      ],
      judgesGradients: true,
      hasSpoilt: (peer, step) => peer === 'p3' && step === 2,
    },
  )
  made.setMembers(['p1', 'p2', 'p3'].map((peer) => ({ peer, role: 'peer' })))
  return made
}
