/**
 * Four members fit a pretrained network to a new task. The network knows the digits 0 to 4, and must learn 5 to 9. Each member
 * has only 10 pictures of each new digit. The body of the network stays frozen: members train and send its last layer alone.
 *
 *     npx node examples/own-data/fine-tune.ts
 *
 * The example first makes the pretrained weights. Yours can be any `state_dict` in a safetensors file. For an ONNX file with LoRA
 * adapters, write `train: ['*lora*']`.
 */
import { makeFolder, mnistFolder } from '../command.ts'
import { writePictures } from './picture-folders.ts'
import { alone, type Example, rehearse, runExample } from './run.ts'

// Pretraining and fine-tuning must see the same pixels, so neither standardises them by its own data.
const network = ['task.data=own', 'model=cnn:hidden=256', 'data.holdout=0', 'data.normalise=numbers']

const ofNewDigits = (count: number) => (digit: number) => (digit >= 5 ? count : 0)

const example: Example = {
  settings: [
    ...network,
    'weights=pretrained/peer-1/model.safetensors',
    'training.train=[dense2.*]',
    'training.steps=20',
  ],
  figure: 'accuracy',

  async writeData(folder) {
    await writePictures(mnistFolder(), [...'0123456789'], folder, {
      'old-digits': (digit) => (digit < 5 ? 150 : 0),
      ...Object.fromEntries([0, 1, 2, 3].map((member) => [`member-${member}`, ofNewDigits(10)])),
      test: ofNewDigits(100),
    })
    console.log('One machine pretrains the network on the digits 0 to 4.')
    await rehearse(folder, 'pretrained', [...network, ...alone, 'training.steps=15'], ['old-digits'])
  },
}

if (import.meta.main) await runExample(example, await makeFolder())
