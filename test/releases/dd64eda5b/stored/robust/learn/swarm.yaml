# A swarm of medoid. Start the founder with: medoid up --swarm <this file>
# The main settings have a comment. docs/reference/SETTINGS.md explains all, and so does init --all-settings.
format: swarm-1             # how medoid reads this file
edition: 3                  # which checks and defaults apply
name: swarm                 # shown on the dashboard
n: 4                        # members, the founder included
f: 1                        # how many of them may fail or attack
seed: 1                     # for the initial model and the batches
task:
  data: own                 # mnist, or own: each member passes up --dataset
  split: auto               # auto, own, or shares of one data set: iid, dirichlet
  alpha: 0.5
data:
  kind: table               # for own data: images, table, arrays or text
  target: outcome           # for a table: the column to predict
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
  group: patient
model: table:hidden=8       # a built-in model, or an ONNX file beside this one
weights: none               # none, or a safetensors file with the initial weights
modelFile:
  sha256: none
  bytes: 0
  parameters: 0
  categories: []
firstModel: any
training:
  steps: 40                 # rounds
  batch: 64                 # samples in a batch
  batches: auto
  momentum: 0.9             # each member applies it to its own gradients
  weightDecay: 0
  learningRate:
    kind: cosine            # constant, step, inverse or cosine
    rate: 0.2               # the initial learning rate
    factor: 0.5
    everySteps: 100
    decay: 0.01
    warmUp: 0
  weightPrior: 3
  softMask: 4               # lowers the logits of the classes that a member lacks
  optimiser:
    kind: sgd               # sgd, adam or adamw
    momentum: 0
    beta1: 0.9
    beta2: 0.999
    epsilon: 1e-8
  train: [ "*" ]
  freeze: []
  loss: auto
  scriptMomentum: 0         # extra momentum on top of a script's optimiser
agreement:
  protocol: learn           # who sends what in a round
  profile: practical
  halvings: log2
  rounds: derived
  modelRounds: derived
  growingBatch: false
  rule: median              # combines the members' updates
  modelRule: trmean         # combines the members' models
  gradientBits: 4           # quantises gradients, unless the model is tiny: 4, 8, or 32 for float32
  boundedTraffic: true      # an attacker causes few extra downloads
  sparseColumns: auto       # rare columns get a sound common deviation
  # commitReveal:           # members fix their updates before they see any
  # serverOptimiser:        # auto: Nesterov momentum, except for Flower apps; none: no momentum
# lookupTables:             # embedding tables with a relaxed clamp: auto, none, or further names
synchrony:
  policy: synchronous       # synchronous, quorum or reliable
  late: 0                   # honest members that may answer too late
  deadlineMs: auto          # how long members wait for each other
  missLimit: 2
  waitForSlow: true         # attackers cannot shut out a slow member by answering early
membership:
  policy: open              # open: anyone may join; listed: only the ids in peers
  peers: []                 # the ids that medoid key prints at the other members
  # waitForAbsentMs:        # after this wait, listed members start without up to f of them
  # names:                  # such as {12D3KooW...: Geneva}; or each member passes up --name
  roles: {}
evaluation:
  everySteps: 2             # rounds between two evaluations
  samples: 1000
saveEverySteps: 2           # rounds between two saved models
limits:
  window: 4
  inlineBytes: 65536        # larger vectors are fetched, not gossiped
  readyTimeoutMs: 120000
  lingerMs: 30000
