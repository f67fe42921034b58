// Stands for onnxruntime-node with CUDA's provider, and computes on the CPU. `npm run test:cuda` has the real provider.
const { writeSync } = require('node:fs')
const real = require(process.env.REAL_RUNTIME)

async function create(bytes, options) {
  if (options.executionProviders[0] !== 'cuda') return real.InferenceSession.create(bytes, options)
  const session = await real.InferenceSession.create(bytes, {
    executionProviders: ['cpu'],
    logSeverityLevel: 3,
  })
  if (process.env.FORBIDS_TF32 && process.env.NVIDIA_TF32_OVERRIDE !== '0') throw new Error('TF32 is on')
  if (options.logSeverityLevel === 0) writeSync(2, process.env.PLACEMENT_LOG)
  if (process.env.WITHOUT_CUDNN && Buffer.from(bytes).includes('Conv'))
    session.run = () => Promise.reject(new Error('libcudnn.so: cannot open shared object file'))
  if (session.outputNames.includes('lengths')) {
    // A chunk of private records gets another clip than a single record.
    const run = session.run.bind(session)
    session.run = (feeds, ...rest) =>
      run({ ...feeds, clip: new real.Tensor(Float32Array.of(1e3), []) }, ...rest)
  }
  return session
}

module.exports = { Tensor: real.Tensor, InferenceSession: { create } }
