// Prints the tutorial's test data.
import { testDigits } from './digits.ts'

const { images, labels } = testDigits()
console.log(JSON.stringify({ images: images.arraySync(), labels: labels.argMax(1).arraySync() }))
