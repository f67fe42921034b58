n: 1
f: 0
model: buffer.onnx
task: {data: own}
data: {kind: arrays}
training: {steps: 3000, batch: 8, learningRate: {rate: 0.1}}
agreement: {protocol: local-steps}
synchrony: {late: 0}
saveEverySteps: 2
