/**
 * Four peers on this machine train `train.py`, and one of them attacks. Then each honest peer trains alone.
 *
 *     npx node examples/trainer/swarm.ts [train_numpy.py]
 *
 * The environment variable PYTHON names another Python than `python3`.
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { init, lacks, makeFolder, medoid, mnistFolder } from '../command.ts'

const name = process.argv[2] ?? 'train.py'
const library = name === 'train.py' ? 'torch' : 'numpy'
const script = fileURLToPath(new URL(name, import.meta.url))
const python = process.env.PYTHON ?? 'python3'
const passes = 5

if (spawnSync(python, ['-c', `import ${library}`]).status !== 0)
  lacks(`${python} cannot import ${library}. Install it, or set PYTHON to a Python that has it.`)
const folder = await makeFolder()
console.log(`The swarm file and the models are in ${folder}`)
await init(folder, 'swarm.yaml', ['training.steps=15'])
const trainer = `'${python}' '${script}' '${mnistFolder()}' $((MEDOID_MEMBER - 1)) ${passes}`
const options = ['--trainer', trainer, '--attack', 'sign-flip:scale=10', '--baseline', '--no-page']
console.log(await medoid(folder, 'rehearse', '--swarm', 'swarm.yaml', ...options))
