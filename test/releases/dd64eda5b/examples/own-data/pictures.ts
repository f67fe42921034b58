/**
 * Four shops learn to tell ten kinds of clothes apart, from PNG files in a folder for each kind. Each shop has 50 pictures of
 * most kinds, but only 3 of the kinds that it rarely sells.
 *
 *     npx node examples/own-data/pictures.ts [directory with the four files of Fashion-MNIST]
 *
 * Fashion-MNIST is by Zalando Research (MIT licence). Debian and Ubuntu have it as the package dataset-fashion-mnist.
 */
import { existsSync } from 'node:fs'
import { lacks, makeFolder } from '../command.ts'
import { writePictures } from './picture-folders.ts'
import { type Example, runExample } from './run.ts'

const classes = 't-shirt trousers pullover dress coat sandal shirt sneaker bag boot'.split(' ')
const shop = (member: number) => (label: number) => (label % 3 === member ? 3 : 50)

export const exampleOn = (source: string): Example => ({
  settings: ['task.data=own', 'model=cnn', `data.classes=[${classes}]`],
  figure: 'accuracy',
  writeData: (folder) =>
    writePictures(source, classes, folder, {
      ...Object.fromEntries([0, 1, 2, 3].map((member) => [`member-${member}`, shop(member)])),
      test: () => 50,
    }),
})

if (import.meta.main) {
  const source = process.argv[2] ?? '/usr/share/datasets/fashion-mnist'
  if (!existsSync(source))
    lacks(
      `${source} does not exist. Name a directory with Fashion-MNIST, or run: sudo apt-get install dataset-fashion-mnist`,
    )
  await runExample(exampleOn(source), await makeFolder())
}
