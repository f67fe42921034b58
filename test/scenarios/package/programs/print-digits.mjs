// Prints the test data of the tutorial's founder.
import { testDigits } from './digits.ts'

const { images, labels } = testDigits(1, 5)
console.log(JSON.stringify({ images: images.arraySync(), labels: labels.argMax(1).arraySync() }))
