/** The printed lines that programs parse. Each begins with a label, such as `done` or `join`. */
import { restoreFiles } from '../../releases.ts'
import { linesOf } from '../facts.ts'
import type { Probe, Site } from '../site.ts'
import { swarmOf, trainer } from './words.ts'

/** Notes the lines with these labels of a command that must succeed. */
async function seeLines(site: Site, name: string, command: string, labels: readonly string[]): Promise<void> {
  site.note(name, linesOf(await site.start(command).succeeds(), labels))
}

/** Every release with scripts reads this file. A restart in round 4 skips a round. */
const handwritten = `n: 1
f: 0
training: { steps: 8, momentum: 0 }
agreement: { protocol: local-steps }
saveEverySteps: 2
`

export const lineProbes: Record<string, Probe> = {
  'lines-of-a-run': {
    async run(site) {
      const swarm = swarmOf(
        1,
        2,
        'agreement.protocol=learn',
        'agreement.rule=nnm>trmean',
        'evaluation.samples=100',
      )
      await seeLines(site, 'init', `init s.yaml --data a ${swarm}`, [
        'swarm file',
        'swarm id',
        'key',
        'founder',
      ])
      const labels = ['id', 'peer', 'listen', 'join', 'done', 'model', 'record']
      await seeLines(site, 'up', 'up --swarm s.yaml --data a', labels)
    },
  },

  'lines-after-a-restart': {
    needs: 'up --trainer',
    async run(site) {
      site.write('s.yaml', handwritten)
      const peer = site.start(`up --swarm s.yaml --data a ${trainer('train.py waits')}`)
      await site.atGate(peer)
      site.note('dashboard', linesOf(await peer.says(/^page .*/m), ['page']))
      await seeLines(site, 'status', 'status --data a', ['peer', 'swarm'])
      peer.kill('SIGTERM')
      await peer.ended()
      site.openGate()
      await seeLines(site, 'up', `up --data a ${trainer('train.py returns')}`, ['done', 'model'])
    },
  },

  'lines-of-a-record': {
    needs: 'up --best',
    async run(site) {
      await seeLines(site, 'key', 'key --data a', ['peer', 'key'])
      await site.start(`init s.yaml --script --data a ${swarmOf(1, 2)}`).succeeds()
      const up = `up --swarm s.yaml --data a --name Geneva --best loss --no-baseline ${trainer('train.py validates')}`
      await seeLines(site, 'up', up, ['name', 'done', 'record', 'best'])
      await seeLines(site, 'status', 'status --data a', ['peer', 'step', 'measured', 'record'])
    },
  },

  'lines-of-a-study': {
    needs: 'study add',
    startsFrom: 'stored/study',
    async run(site) {
      await seeLines(site, 'init', 'init s.yaml --study --data a', ['study file', 'key', 'founder'])
      await restoreFiles(site.visit.release, 'stored/study', site.path('study'))
      await seeLines(site, 'study add', 'study add --data study/founder --set config.step=2', ['queued'])
      await seeLines(site, 'study cancel', 'study cancel 3 --data study/founder', ['cancelled'])
    },
  },
}
