/** Studies: the file, a whole study on one machine, and its results. */
import { cpSync } from 'node:fs'
import { parse } from 'yaml'
import { columnsOf, shapeOf } from '../facts.ts'
import type { Probe } from '../site.ts'
import { seeScript } from './scripts.ts'
import { swarmOf, trainer } from './words.ts'

export const studyProbes: Record<string, Probe> = {
  study: {
    needs: 'study rehearse',
    async run(site) {
      for (const file of ['python', 'probe.py', 'study.py'])
        cpSync(site.path(file), site.path(`code/${file}`))
      const settings = swarmOf(2, 2, 'config.step=1', 'study.leaveOneOut.f=0')
      await site.see(`init s.yaml --study --data a --vary config.step=[1,2] ${settings}`)
      site.note('s.yaml', shapeOf(parse(site.read('s.yaml'))))
      await site.see('check s.yaml --json')
      await site.see(
        `study rehearse s.yaml --code code --set config.step=2 --leave-one-out --out out --no-page ${trainer('study.py')}`,
      )
      seeScript(site, 'study')

      const data = '--data out/site-1'
      site.seeFiles('out/site-1/runs/001/run.json', 'out/site-1/runs/001/state/')
      await site.see(`study list ${data} --json`)
      await site.see(`study list ${data} --csv`, columnsOf)
      await site.see(`study list ${data} --plot folds.svg`)
      site.seeFiles('folds.svg')
      await site.see(`study add ${data} --set config.step=3 # outside the study`)
      await site.see(`study add ${data} --from 1 --set config.step=2`)
      await site.see(`study cancel 4 ${data}`)
      await site.see(`study resume ${data}`)
      await site.see(`study list ${data} --means-csv`, columnsOf)
      await site.see(`study add ${data} --evaluate 1`)
      await site.see(`study members ${data}`)
    },
  },
}
