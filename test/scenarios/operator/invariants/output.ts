/** Holds for all that any command prints or logs. */
import { readText } from '../files.ts'
import { type Life, secret } from '../life.ts'

const forbidden = {
  'nothing ends in a stack trace': /.*\n\s+at .*:\d+:\d+\)?$/m,
  'Node.js prints nothing of its own': /^(?:\(node:\d+\)|Debugger |Node\.js v).*/m,
  'no control character reaches a pipe': /[^\P{Cc}\n\r\t].*/u,
  'no missing value is printed': /.{0,80}(?:\bundefined\b|\[object Object\]).*/,
  'no honest member is blamed': /^fault {2}.*/m,
}

export function checkOutput(life: Life): void {
  for (const { args, output, errors } of life.processes)
    for (const [invariant, pattern] of Object.entries(forbidden)) {
      const found = pattern.exec(`${output}\n${errors}`)?.[0]
      life.expect(found === undefined, invariant, `${args[0]}: ${JSON.stringify(found)}`)
    }
  const logs = [
    ...life.processes.map(({ errors }) => errors),
    ...life.sites.map((site) => readText(site.state('medoid.log'))),
  ]
  const leak = logs
    .flatMap((log) => log.split('\n'))
    .find((line) => line.includes(secret) || line.includes('0.876543'))
  life.expect(leak === undefined, 'no secret is logged', `${leak}`)
}
