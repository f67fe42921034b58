/**
 * What a late start, a crash and an outage cost a swarm, and whether `doctor` predicts it. Real daemons with the settings
 * of `medoid init --script` train on emulated links. Needs Linux with the tools that test/scenarios/hosts/lines.ts names.
 *
 *     npm run bench:returns -- [--python PATH] [--model google-t5/t5-small] [--members 4] [--accidents late,kill,drop]
 *
 * --model            a T5 model on Hugging Face, or a number of parameters that train on noise
 * --accidents        each strikes another site, once the one before is back; returns/accidents.ts lists them
 * --rounds           by default, three for each accident and one more, and at least 6
 * --round-seconds    a script pauses until its round has lasted this long, as if it had more data
 * --outage-seconds   how long a link stays down
 * --mbit, --no-stream, --set    the links' rate; vectors in memory; another setting
 * --keep FOLDER      keeps logs, samples and state directories in this new folder
 *
 * Exits with 1 unless all targets are met.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Medoid, setFlags } from '../../test/harness/medoid-process.ts'
import { addressOf, Lines } from '../../test/scenarios/hosts/lines.ts'
import { TestNetwork } from '../../test/scenarios/hosts/namespaces.ts'
import { type AccidentContext, accidents } from './returns/accidents.ts'
import { readPrediction } from './returns/prediction.ts'
import { openProject } from './returns/project.ts'
import { Site } from './returns/site.ts'
import { type Incident, judgeRun } from './returns/targets.ts'

const { values } = parseArgs({
  allowNegative: true,
  options: {
    python: { type: 'string', default: 'python3' },
    model: { type: 'string', default: 'google-t5/t5-small' },
    members: { type: 'string', default: '4' },
    accidents: { type: 'string', default: 'late,kill,drop' },
    rounds: { type: 'string' },
    'round-seconds': { type: 'string', default: '30' },
    'outage-seconds': { type: 'string', default: '45' },
    mbit: { type: 'string', default: '50' },
    stream: { type: 'boolean', default: true },
    set: { type: 'string', multiple: true, default: [] },
    keep: { type: 'string' },
  },
})
const planned = values.accidents.split(',').map((name) => ({
  name,
  ...(accidents[name] ?? assert.fail(`--accidents takes ${Object.keys(accidents).join(', ')}`)),
}))
assert.ok(planned.length < Number(values.members), 'each accident needs a member beside the founder')
assert.ok(
  planned.slice(1).every(({ name }) => name !== 'late'),
  'only the first accident can be a late start',
)
const rounds = Number(values.rounds ?? Math.max(6, 3 * planned.length + 1))
const model = `${Number(values.model) || values.model}`
const script = join(import.meta.dirname, 'returns/train.py')

// The hosts have no route to the internet, so the model is downloaded first.
execFileSync(values.python, [script, model], { stdio: 'inherit' })
const { directory, place } = openProject(values.keep)

const network = await TestNetwork.create()
const lines = await Lines.create(network, Number(values.members))
await lines.set({ mbit: Number(values.mbit), roundTripMs: 30 })
const sites = lines.hosts.map((host, index) => {
  const trainer = `"${values.python}" "${script}" ${model} ${index} ${values['round-seconds']}`
  const flags = [
    '--trainer',
    trainer,
    '--listen',
    `/ip4/${addressOf(index)}/tcp/4001`,
    values.stream ? '--stream' : '--no-stream',
  ]
  return new Site({ data: join(directory, `${index}`), host, flags, process: place })
})
const [founder = assert.fail(), ...joiners] = sites

const log = (text: string) => console.log(`${process.uptime().toFixed(0).padStart(5)} s  ${text}`)
const medoid = (...words: string[]) => new Medoid(words, place)

/** Returns the options with which a site joins. */
async function createSwarm(): Promise<string[]> {
  const [founderKey, ...keys] = await Promise.all(
    sites.map(({ data }) => medoid('key', '--data', data).says(/12D3\w+/)),
  )
  // By default, the others would wait ten minutes for the late site.
  const absence = planned[0]?.name === 'late' ? ['membership.waitForAbsentMs=1000'] : []
  const settings = setFlags([`training.steps=${rounds}`, ...absence, ...values.set])
  await medoid(
    'init',
    'swarm.yaml',
    '--script',
    '--data',
    founder.data,
    '--admit',
    keys.join(),
    ...settings,
  ).succeeds()
  return ['--join', `/ip4/${addressOf(0)}/tcp/4001/p2p/${founderKey}`]
}

/** Polls the daemons until `condition` holds or the run is over. Rejects if a daemon fails. */
async function until(condition: () => boolean): Promise<void> {
  do {
    await sleep(500)
    const { step } = founder
    await Promise.all(sites.map((site) => (site.daemon?.hasEnded ? site.finish() : site.refresh())))
    if (founder.step > step)
      log(
        `round ${founder.step} has ended with ${sites.filter((site) => founder.roundsWith(site).includes(founder.step)).length} updates`,
      )
  } while (!condition() && !founder.daemon?.hasEnded)
}

async function causeAccidents(context: AccidentContext): Promise<Incident[]> {
  const incidents: Incident[] = []
  for (const [index, { name, downloads, strike }] of planned.entries()) {
    const site = joiners[index] ?? assert.fail()
    await until(() => founder.step > 0 && (name === 'late' || site.step >= founder.step))
    const round = founder.step + 1
    if (round >= rounds) break
    log(`${name}: site ${sites.indexOf(site)}, in round ${round}`)
    incidents.push({ name, site, round, downloads })
    await strike(site, context)
    const { step } = founder
    await until(() => founder.roundsWith(site).some((attended) => attended > step))
  }
  return incidents
}

async function countVerified(): Promise<number> {
  const signers = sites.map(({ status }) => status?.peer).join()
  const verify = ({ data }: Site) =>
    medoid('verify', join(data, 'record.json'), join(data, 'model.safetensors'), '--signer', signers).ended()
  return (await Promise.all(sites.map(verify))).filter((code) => code === 0).length
}

const inMegabytes = (row: Readonly<Record<string, number>>) =>
  Object.fromEntries(Object.entries(row).map(([name, bytes]) => [`${name} MB`, Math.round(bytes / 1e5) / 10]))

const invitation = await createSwarm()
const diagnosis = await founder.run(['doctor', '--swarm', 'swarm.yaml', '--json']).succeeds()
writeFileSync(join(directory, 'doctor.json'), diagnosis)
const prediction = readPrediction(diagnosis)
console.table({ doctor: inMegabytes(prediction) })

for (const site of sites) setInterval(() => site.sampleUsage(), 250).unref()
founder.start(['--swarm', 'swarm.yaml'])
for (const [index, site] of joiners.entries()) if (planned[index]?.name !== 'late') site.start(invitation)
const outageMs = 1000 * Number(values['outage-seconds'])
const incidents = await causeAccidents({ invitation, prediction, outageMs, until, log })
await until(() => false)
// A site that has missed the end would wait for ever.
setTimeout(() => assert.fail('a site has not finished five minutes after the founder'), 300_000).unref()
await Promise.all(sites.map((site) => site.finish()))
await network.close()

console.table(sites.map(({ peaks, traffic }) => inMegabytes({ ...peaks, ...traffic })))
const targets = judgeRun({
  founder,
  sites,
  incidents,
  prediction,
  isStreaming: values.stream,
  verified: await countVerified(),
})
console.table(targets)
assert.equal(incidents.length, planned.length, 'the run has ended before the last accident')
log(`${targets.filter(({ met }) => met).length} of ${targets.length} targets are met`)
if (targets.some(({ met }) => !met)) process.exitCode = 1
