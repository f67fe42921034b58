/** Lets a release write two small state directories: one of a finished run, and those of a stopped run of two members. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'

const local = ['--listen', '/ip4/127.0.0.1/tcp/0', '--threads', '1']

/** @param cli the release's bin/medoid.js */
export async function recordState(cli: string, stored: string): Promise<void> {
  const cwd = mkdtempSync(join(tmpdir(), 'medoid-release-'))
  const medoid = (...words: string[]) => execFileSync(process.execPath, [cli, ...words], { cwd })
  const init = (file: string, data: string, ...settings: string[]) =>
    medoid('init', file, '--data', data, ...['f=0', ...settings].flatMap((setting) => ['--set', setting]))
  init('finished.yaml', 'finished', 'n=1', 'training.steps=20')
  medoid('up', '--swarm', 'finished.yaml', '--data', 'finished', ...local)

  init('swarm.yaml', 'stopped/1', 'n=2', 'training.steps=200', 'saveEverySteps=2')
  const up = (...words: string[]) =>
    spawn(process.execPath, [cli, 'up', ...words, ...local], { cwd, stdio: ['ignore', 'pipe', 'ignore'] })
  const founder = up('--swarm', 'swarm.yaml', '--data', 'stopped/1')
  let output = ''
  founder.stdout.on('data', (text) => (output += text))
  const peers = [founder]
  const until = async (isDone: () => boolean) => {
    for (; !isDone(); await setTimeout(50))
      if (peers.some(({ exitCode }) => exitCode !== null))
        throw new Error(`a peer ended too early:\n${output}`)
  }
  const address = () => /--join (\S+) /.exec(output)?.[1] ?? ''
  try {
    await until(() => address() !== '')
    peers.push(up('--join', address(), '--data', 'stopped/2'))
    await until(() => [1, 2].every((k) => existsSync(join(cwd, `stopped/${k}/model.safetensors`))))
  } finally {
    await Promise.all(peers.map((peer) => peer.kill('SIGINT') && once(peer, 'exit')))
  }
  const filter = (path: string) => !/(?:\.in-use|page\.json)$/.test(path)
  for (const name of ['finished', 'stopped', 'swarm.yaml'])
    cpSync(join(cwd, name), join(stored, name), { recursive: true, filter })
  rmSync(cwd, { recursive: true })
}
