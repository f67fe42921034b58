/**
 * A project's life, as its sites type it. `run` names the installed command in MEDOID_CLI, and a Python with the
 * installed wheel in PYTHON.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { assertNoFaults, MedoidProcess, readReport, temporaryDirectory } from '../e2e/daemons.ts'

const { PYTHON = 'python3' } = process.env
// With -I, Python ignores the copy of the package that medoid puts on PYTHONPATH.
const script = ['--trainer', `'${PYTHON}' -I -u '${join(import.meta.dirname, 'life.py')}'`]
const listen = ['--listen', '/ip4/127.0.0.1/tcp/0']
const first = [...listen, '--no-page', '--best', 'min:distance']
const invitation = /up (--join \S+ --swarm-id \S+)/

/**
 * How far the weight has moved after some of ten rounds, by the formula for Nesterov momentum in
 * src/protocols/local-steps/README.md. Each script adds 1. A longer run has the same first two rounds.
 */
const gainAfter = { 2: 2.25, 6: 7.888, 10: 11.302 }

const up = (site: string, ...words: string[]) =>
  new MedoidProcess(site, 'up', ...words, ...script, '--report', 'report.json')
const printed = ({ errors }: MedoidProcess, word: string) =>
  [...errors.matchAll(new RegExp(`trainer: ${word} (\\S+)`, 'g'))].map(([, value]) => Number(value))

async function run(site: string, ...words: string[]): Promise<string> {
  const command = new MedoidProcess(site, ...words)
  await command.succeeds()
  return command.output
}

async function newSite(target: number): Promise<string> {
  const site = await temporaryDirectory()
  await writeFile(join(site, 'target'), `${target}`)
  return site
}

const keyOf = async (site: string) => /^peer +(\S+)/.exec(await run(site, 'key'))?.[1] ?? ''

/** Returns the weight that the scripts of all `peers` have after their loops. */
async function finalWeight(peers: readonly MedoidProcess[]): Promise<number> {
  for (const peer of peers) await peer.succeeds()
  const weights = peers.flatMap((peer) => printed(peer, 'final'))
  assert.equal(weights.length, peers.length)
  assert.ok(Math.max(...weights) - Math.min(...weights) < 0.01, `${weights}`)
  return weights[0] ?? 0
}

test('key, doctor, a crash, an early end, ten more rounds with a fifth site, and the best round', async () => {
  const sites = await Promise.all([2, 0, 0, 0].map(newSite))
  const [home = '', second = '', third = ''] = sites
  const keys = await Promise.all(sites.slice(1).map(keyOf))
  const settings = `n=4 f=1 training.steps=5000 evaluation.everySteps=1 membership.policy=listed membership.peers=[${keys}]`
  await run(home, 'init', 'swarm.yaml', ...settings.split(' ').flatMap((one) => ['--set', one]))
  const founder = up(home, '--swarm', 'swarm.yaml', ...first)
  const joining = (await founder.says(invitation)).split(' ')
  const findings = await run(second, 'doctor', ...joining, ...listen, ...script)
  assert.match(findings, new RegExp(`as ${keys[0]}, in .*a round takes .*traffic: .*the swarm waits`, 's'))

  const peers = [founder, ...sites.slice(1).map((site) => up(site, ...joining, ...first))]
  await peers[2]?.says(/trained 3$/m)
  peers[2]?.kill('SIGKILL')
  await peers[2]?.ended()
  peers[2] = up(third, '--data', '.medoid/peer-1')
  await peers[2].says(/trained/)

  // One script cannot end the run. Three can, and the fourth gets the same model.
  await writeFile(join(home, 'enough'), '')
  await founder.says(/asks for the end/)
  const later = Math.max(...printed(founder, 'trained')) + 5
  await peers[1]?.says(new RegExp(`trained ${later}$`, 'm'))
  for (const site of [second, third]) await writeFile(join(site, 'enough'), '')
  const weight = await finalWeight(peers)
  const { step } = await readReport(home)
  assert.ok(step >= later && step < 5000, `${step}`)
  assert.deepEqual(
    await Promise.all(sites.map(async (site) => (await readReport(site)).ending?.step)),
    Array(4).fill(step),
  )

  for (const site of [home, second, third]) await rm(join(site, 'enough'))
  const fifth = await newSite(weight + gainAfter[6])
  const more = ['--rounds', `${step + 10}`, '--add', await keyOf(fifth)]
  const next = sites.map((site) => up(site, ...more))
  next.push(up(fifth, ...((await next[0]?.says(invitation)) ?? '').split(' '), ...first))
  assert.ok(Math.abs((await finalWeight(next)) - weight - gainAfter[10]) < 0.1)
  const rounds = Array.from({ length: 10 }, (_, k) => step + 1 + k)
  for (const peer of next) assert.deepEqual(printed(peer, 'trained'), rounds)

  const load = "import sys, safetensors.numpy as files; print(files.load_file(sys.argv[1])['w'][0])"
  for (const [site, round, value] of [
    [home, 2, gainAfter[2]],
    [fifth, step + 6, weight + gainAfter[6]],
  ] as const) {
    const report = await readReport(site)
    assertNoFaults(report)
    assert.equal(report.best?.step, round)
    const file = join(report.best.path, 'model.safetensors')
    const loaded = Number(execFileSync(PYTHON, ['-I', '-c', load, file], { cwd: site }))
    assert.ok(Math.abs(loaded - value) < 0.1, `${loaded} is not ${value}`)
  }
})
