/** Each protocol has a README beside its code. The commands under its heading "Try it" must start a swarm as they claim. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { check } from '../../src/cli/swarm/check.ts'
import { init } from '../../src/cli/swarm/init.ts'
import { protocolTable } from '../../src/protocols/protocol-table.ts'
import { learnRules } from '../../src/settings/choices.ts'
import { readSwarmFile } from '../../src/settings/swarm-file/swarm-file.ts'
import { pageOf, protocolPagePath, root, section, shellCommands } from '../harness/markdown.ts'

const quiet = () => {}

/** The names of the protocols that share a page, by page. */
const protocolsOf = Map.groupBy(Object.keys(protocolTable), (name) => protocolTable[name]?.page ?? name)

const headings = ['Try it', 'Assumptions', 'Guarantee', 'Cost', 'Known weaknesses', 'Changes from', 'Source']

const exampleForm = `Each example under "Try it" must consist of these two commands:
  medoid init swarm.yaml --set agreement.protocol=NAME (more --set options may follow)
  medoid up --swarm swarm.yaml
If nothing is proven for the swarm, up must end with --outside-proof. Otherwise it must not.`

for (const [name, protocols] of protocolsOf) {
  const path = protocolPagePath(name)

  test(`${path} exists and has all sections`, () => {
    const names = protocols.join(', ')
    assert.ok(
      existsSync(join(root, path)),
      `write ${path} for ${names}, or set \`page\` in the protocol's row`,
    )
    const { text } = pageOf(path)
    for (const heading of headings)
      assert.match(text, new RegExp(`^## .*${heading}`, 'm'), `add a heading "## ${heading}" to ${path}`)
    assert.match(text, /```mermaid\nsequenceDiagram/, `add a sequence diagram to ${path}`)
  })

  test(`${path} names every parameter`, () => {
    const { text } = pageOf(path)
    const parameters = protocols.flatMap((protocol) => Object.keys(protocolTable[protocol]?.parameters ?? {}))
    const missing = parameters.filter((name) => !new RegExp(`^(?:\\|[^|]*){1,2}\`${name}\``, 'm').test(text))
    assert.deepEqual(missing, [], `add their rows to the table of parameters in ${path}`)
  })

  test(`${path}: the commands under "Try it" start ${protocols.join(', ')}`, async (t) => {
    const page = pageOf(path)
    const { text } = section(page, 'Try it')
    const commands = shellCommands({ ...page, text }).map((command) => command.replace(/^npx /, ''))
    const started = new Set<string>()
    for (let i = 0; i < commands.length; i += 2) {
      const [initCommand = '', upCommand = ''] = commands.slice(i)
      const directory = await mkdtemp(join(tmpdir(), 'medoid-page-'))
      t.after(() => rm(directory, { recursive: true }))
      const file = join(directory, 'swarm.yaml')
      const outsideProof = upCommand.endsWith(' --outside-proof')
      const flag = outsideProof ? ' --outside-proof' : ''
      const example = [initCommand, upCommand].join('\n  ')
      const problem = (what: string) => `${path}: ${what}:\n  ${example}\n${exampleForm}`
      const wrongForm = problem('this example has the wrong form')
      assert.match(initCommand, /^medoid init swarm\.yaml --(?:set|learn) /, wrongForm)
      assert.equal(upCommand, `medoid up --swarm swarm.yaml${flag}`, wrongForm)

      const learn = learnRules.find((rule) => initCommand.includes(` --learn ${rule}`))
      await init({ file, data: directory, set: settingsIn(initCommand), learn }, quiet)
      started.add((await readSwarmFile(file)).protocol.text.split(':')[0] ?? '')
      const checked = check({ file, outsideProof: false, json: false }, quiet)
      if (outsideProof)
        await assert.rejects(
          checked,
          { code: /^AGREEMENT_/ },
          problem('this example is proven, and needs no --outside-proof'),
        )
      else await assert.doesNotReject(checked, problem('medoid check refuses this example'))
      await check({ file, outsideProof, json: false }, quiet)
    }
    for (const protocol of protocols)
      assert.ok(started.has(protocol), `add an example for ${protocol} to ${path}. ${exampleForm}`)
    assert.equal(started.size, protocols.length, `${path} starts a protocol of another page: ${[...started]}`)
  })
}

/** Returns the values of all `--set` options. */
function settingsIn(command: string): string[] {
  return [...command.matchAll(/--set ('[^']+'|\S+)/g)].map(([, value = '']) => value.replaceAll("'", ''))
}
