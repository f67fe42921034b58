/** Graphics cards are found in the files of Linux, with their names and with what keeps programs from using them. */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { applyDeviceFlags } from '../../../../src/cli/shared/devices.ts'
import { findGraphicsCards } from '../../../../src/model/engines/graphics-cards.ts'

/** Returns the cards of a Linux machine with these files. Its programs are those in `bin`. */
async function cardsOf(files: Readonly<Record<string, string>>, env: NodeJS.ProcessEnv = {}) {
  const root = await mkdtemp(join(tmpdir(), 'medoid-cards-'))
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, name)), { recursive: true })
    await writeFile(join(root, name), text, { mode: 0o755 })
  }
  const cards = findGraphicsCards({ root, platform: 'linux', env: { PATH: join(root, 'bin'), ...env } })
  await rm(root, { recursive: true })
  return cards
}

const device = (address: string, vendor: string, type = '0x030000') => ({
  [`sys/bus/pci/devices/${address}/vendor`]: `${vendor}\n`,
  [`sys/bus/pci/devices/${address}/class`]: `${type}\n`,
})

const driverWith = (...lines: string[]) => `#!/bin/sh\n${lines.map((line) => `echo '${line}'\n`).join('')}`

const twoCards = {
  'dev/nvidiactl': '',
  'bin/nvidia-smi': driverWith('0, GPU-aa11, NVIDIA T400', '1, GPU-bb22, NVIDIA H200'),
}

test('a card of NVIDIA has its name and can run CUDA', async () => {
  const cards = await cardsOf({
    ...device('0000:01:00.0', '0x10de', '0x030200'),
    'dev/nvidiactl': '',
    'proc/driver/nvidia/gpus/0000:01:00.0/information': 'Model: \t\t NVIDIA H200\nIRQ: 16\n',
  })
  assert.deepEqual(cards, [
    { name: 'NVIDIA H200', number: 0, engines: ['cuda', 'tensorflow', 'webgpu'], files: ['/dev/nvidiactl'] },
  ])
})

test('a card without a driver says so, and other devices are no cards', async () => {
  const cards = await cardsOf({
    ...device('0000:02:00.0', '0x1002'),
    ...device('0000:03:00.0', '0x8086', '0x020000'),
    ...device('0000:04:00.0', '0x1234'),
    ...device('0000:05:00.0', '0x8086'),
    'sys/bus/pci/devices/0000:05:00.0/drm/renderD128': '',
    'dev/dri/renderD128': '',
  })
  assert.equal(cards.length, 2)
  assert.equal(cards[0]?.name, 'AMD GPU')
  assert.match(cards[0]?.obstacle ?? '', /driver is not installed/)
  assert.deepEqual(cards[1], {
    name: 'Intel GPU',
    engines: ['webgpu'],
    files: ['/dev/dri/renderD128'],
  })
  assert.deepEqual(await cardsOf({}), [])
})

test('WSL 2 has the card of the Windows driver', async () => {
  const wsl = { ...device('1a2b:00:00.0', '0x1414', '0x030200'), 'dev/dxg': '' }
  const card = { number: 0, engines: ['cuda', 'tensorflow'], files: ['/dev/dxg'] }
  const smi = driverWith('0, GPU-aa11, NVIDIA GeForce RTX 4090')
  assert.deepEqual(await cardsOf({ ...wsl, 'usr/lib/wsl/lib/nvidia-smi': smi }), [
    { name: 'NVIDIA GeForce RTX 4090', ...card },
  ])
  assert.deepEqual(await cardsOf({ ...wsl, 'usr/lib/wsl/lib/libcuda.so.1': '' }), [
    { name: 'NVIDIA GPU', ...card },
  ])
  assert.deepEqual(await cardsOf(wsl), [])
})

test('CUDA_VISIBLE_DEVICES orders and excludes cards, and WebGPU cannot take an excluded one', async () => {
  const readyUnder = async (CUDA_VISIBLE_DEVICES: string) =>
    (await cardsOf(twoCards, { CUDA_VISIBLE_DEVICES }))
      .filter(({ obstacle }) => obstacle === undefined)
      .map(({ name, engines }) => `${name}: ${engines}`)
  for (const list of ['1', 'GPU-bb', '1,7,0'])
    assert.deepEqual(await readyUnder(list), ['NVIDIA H200: cuda,tensorflow'])
  assert.deepEqual(await readyUnder('1,0'), [
    'NVIDIA H200: cuda,tensorflow,webgpu',
    'NVIDIA T400: cuda,tensorflow,webgpu',
  ])
  for (const list of ['', '-1']) assert.deepEqual(await readyUnder(list), [])
})

test('--gpu keeps an assigned MIG instance, and refuses a GPU that was not assigned', async () => {
  const flags = { gpu: 0, backend: 'auto' } as const
  const env = { CUDA_VISIBLE_DEVICES: 'MIG-5c89852c' }
  const withInstance = await cardsOf(twoCards, env)
  assert.equal(applyDeviceFlags(flags, env, () => withInstance).backend, 'cuda')
  assert.deepEqual(env, { CUDA_VISIBLE_DEVICES: 'MIG-5c89852c' })
  const withSecond = await cardsOf(twoCards, { CUDA_VISIBLE_DEVICES: '1' })
  assert.throws(() => applyDeviceFlags(flags, {}, () => withSecond), /must be 1 \(NVIDIA H200\)/)
})

test('--gpu counts the assigned MIG instances', async () => {
  const assigned = { CUDA_VISIBLE_DEVICES: 'MIG-a,MIG-b, MIG-c' }
  const cards = await cardsOf(twoCards, assigned)
  const select = (gpu: number) => {
    const env = { ...assigned }
    applyDeviceFlags({ gpu, backend: 'auto' }, env, () => cards)
    return env.CUDA_VISIBLE_DEVICES
  }
  assert.deepEqual([0, 1, 2].map(select), ['MIG-a', 'MIG-b', 'MIG-c'])
  assert.throws(() => select(3), /must be 0 \(MIG-a\) or 1 \(MIG-b\) or 2 \(MIG-c\)\./)
})

test('--gpu selects a card for engines and scripts, and refuses one that is not there', async () => {
  const cards = await cardsOf(twoCards)
  const env: NodeJS.ProcessEnv = {}
  const flags = { gpu: 1, threads: 3, backend: 'auto' } as const
  assert.equal(applyDeviceFlags(flags, env, () => cards).backend, 'cuda')
  assert.deepEqual(env, { OMP_NUM_THREADS: '3', CUDA_DEVICE_ORDER: 'PCI_BUS_ID', CUDA_VISIBLE_DEVICES: '1' })
  assert.equal((await cardsOf(twoCards, env))[0]?.name, 'NVIDIA H200')
  assert.equal(applyDeviceFlags({ ...flags, trainer: 'python train.py' }, {}, () => cards).backend, 'auto')
  assert.throws(() => applyDeviceFlags({ ...flags, gpu: 2 }, {}, () => cards), {
    message: 'COMMAND_BAD_OPTION: --gpu is "2" and must be 0 (NVIDIA T400) or 1 (NVIDIA H200).',
  })
  assert.throws(() => applyDeviceFlags({ ...flags, backend: 'webgpu' }, {}, () => cards), {
    code: 'COMMAND_CONFLICT',
  })
})
