// median.ts
import { aggregate } from 'medoid'

const vectors = [Float32Array.of(1, 2), Float32Array.of(2, 3), Float32Array.of(90, -90)]
console.log(aggregate(vectors, { rule: 'median', f: 1 }))   // 2, 2
