format: script-1
edition: 3
name: swarm
n: 2
f: 0
seed: 1
task:
  data: mnist
  split: auto
  alpha: 0.5
data:
  kind: images
  target: label
  predict: class
  classes: []
  inputs: []
  categories: []
  encoding: index
  height: 28
  width: 28
  channels: 1
  normalise: numbers
  tokens: characters
  vocabulary: 1024
  window: 128
  holdout: 0.1
model: mlp
weights: none
modelFile:
  sha256: none
  bytes: 0
  parameters: 0
  categories: []
firstModel: any
config:
  step: 1
studyRun:
  study: b8119d5837c8307c123095dcbb793248984e25c770c8f51e2a5040197d95b7da
  number: 1
training:
  steps: 3
  batch: 64
  batches: auto
  momentum: 0.9
  weightDecay: 0
  learningRate:
    kind: constant
    rate: 0.5
    factor: 0.5
    everySteps: 100
    decay: 0.01
    warmUp: 0
  optimiser:
    kind: sgd
    momentum: 0
    beta1: 0.9
    beta2: 0.999
    epsilon: 1e-8
  train:
    - "*"
  freeze: []
  loss: auto
  scriptMomentum: 0
agreement:
  protocol: local-steps
  profile: practical
  halvings: log2
  rounds: derived
  modelRounds: derived
  growingBatch: false
  rule: lenient>clamp
  modelRule: trmean
  sparseColumns: auto
lookupTables: auto
synchrony:
  policy: synchronous
  late: 0
  deadlineMs: auto
  missLimit: 2
membership:
  policy: listed
  peers:
    - 12D3KooWC2rXsFPGydSvW6YjVKkmiB81wiaM8cKeSAprA21rkNtL
  roles: {}
evaluation:
  everySteps: 1
  samples: 1000
saveEverySteps: 2
limits:
  window: 4
  inlineBytes: 65536
  readyTimeoutMs: 120000
  lingerMs: 30000
