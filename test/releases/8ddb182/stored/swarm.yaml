# A swarm of medoid. The founder starts it with: medoid up --swarm <this file>
# Changing anything here makes another swarm, with another id.

# A name for people. (1 to 64 letters, digits, dots and dashes)
name: swarm

# Members that train, the founder included if it does. The servers of the protocol, where it has any,
# come on top. Training starts when all are there. (a whole number from 1 to 256)
n: 2

# Members of them that may lie, at most (declared, not known). How many servers may is for the
# protocol to say. (a whole number from 0 to 255)
f: 0

# Decides the first model, the shares of the data and the batches; the same at all peers. (a whole
# number from 0 to 4294967295)
seed: 1

# The data.
task:

  # What to learn from: mnist, or a directory with four IDX files named as those of MNIST. Each peer
  # may name its own directory with --dataset. (mnist or a directory)
  data: mnist

  # Which samples a peer trains on. own: all that it has. iid, dirichlet: a share of a data set that
  # all peers have, for experiments; iid in equal parts, dirichlet one-sided. (own or iid or
  # dirichlet)
  split: iid

  # How one-sided dirichlet shares are: the smaller, the more. (a number above 0, at most 1000000)
  alpha: 0.5

# What to train: mlp has 79,510 parameters, cnn 90,460. (mlp or cnn)
model: mlp

# How to train.
training:

  # Steps to take. (a whole number from 1 to 100000000)
  steps: 200

  # Samples a gradient. (a whole number from 1 to 65536)
  batch: 64

  # Weight of the past in the momentum that each peer keeps of its own gradients; 0 for none. (a
  # number from 0 to 0.9999)
  momentum: 0.9

  # Coefficient of L2 regularisation; 0 for none. (a number from 0 to 1)
  weightDecay: 0

  # How far a step goes.
  learningRate:

    # constant: always rate. step: rate, multiplied by factor after every so many steps. inverse: rate
    # / (1 + decay * (step - 1)). (constant or step or inverse)
    kind: constant

    # The learning rate of the first step. (a number above 0, at most 1000)
    rate: 0.5

    # For step: what the rate is multiplied by. (a number above 0, at most 1)
    factor: 0.5

    # For step: after how many steps. (a whole number from 1 to 1000000000)
    everySteps: 100

    # For inverse: how fast the rate falls. (a number from 0 to 1000)
    decay: 0.01

# How to agree.
agreement:

  # How peers learn together: a protocol, with parameters where it has them. (a protocol, such as
  # learn or draco:code=cyclic)
  protocol: learn

  # practical: one exchange of gradients and one of models a step. proven: as many as LEARN's theorem
  # asks for. garfield: as in the loop of LEARN's authors, ceil(log2 t) more exchanges of gradients
  # than practical. single: one exchange of gradients and none of models, outside the proof.
  # (practical or proven or garfield or single)
  profile: practical

  # For proven: how often the spread of the gradients is halved at step t. log2: ceil(log2 t) times,
  # for data that differ. A number: as often at every step; 0 is the form for data that are alike,
  # without agreement on gradients. (log2 or a whole number from 0 to 64)
  halvings: log2

  # Exchanges of each agreement on gradients. derived: as many as the profile asks for. A number is
  # set by hand, outside the proof. (derived or a whole number from 0 to 1000)
  rounds: derived

  # The same for models. (derived or a whole number from 0 to 1000)
  modelRounds: derived

  # Whether the gradient of step t uses t samples, as LEARN's theorem asks, until they are
  # training.batch. Momentum does in practice what this is for: with it, set training.momentum to 0.
  # (true or false)
  growingBatch: false

  # How gradients are combined. (a rule, such as nnm>trmean)
  rule: nnm>trmean

  # How models are combined. (a rule, such as trmean, mda or midpoint)
  modelRule: trmean

# Whom to wait for.
synchrony:

  # synchronous: wait for all until the deadline. quorum: go on with the first n - f. reliable: no
  # deadline either, but everything is broadcast reliably and vouched for by n - f witnesses, so that
  # n >= 3f+1 suffices whoever is late; three more delays an exchange. (synchronous or quorum or
  # reliable)
  policy: synchronous

  # How many honest peers may miss a deadline at once (u). f: as many as may lie. 0 says that every
  # honest peer is in time whenever the deadline is kept, and then n >= 3f+1 suffices. (f or a whole
  # number from 0 to 256)
  late: 0

  # Time from the start of an exchange until who is missing is done without, in milliseconds. It
  # covers computing, sending, one relay and the skew between peers. (a whole number from 10 to
  # 86400000)
  deadlineMs: 10000

  # Deadlines that a peer may miss in a row before it is no longer waited for. (a whole number from 1
  # to 1000)
  missLimit: 2

# Who is let in.
membership:

  # open: the first that ask are in, whoever they are. listed: those in peers alone. (open or listed)
  policy: open

  # Who is let in when the policy is listed: peer ids, as medoid init prints them. (a list of peer
  # ids)
  peers: []

  # Who has which role of the protocol, where that matters: each role with a list of peer ids. The
  # places of those who are named are kept for them. Roles of servers that are left go to the founder
  # first and then in the order of admission; the others train. (a mapping from roles to lists of peer
  # ids)
  roles: {}

# How often to measure.
evaluation:

  # Measure the model on the test data after every so many steps; 0 for only at the end. (a whole
  # number from 0 to 100000000)
  everySteps: 0

  # Test samples to measure on before the end; at the end it is all of them. (a whole number from 1 to
  # 100000000)
  samples: 1000

# Write the model to disk after every so many steps; 0 for only at the end. (a whole number from 0 to
# 100000000)
saveEverySteps: 2

# Bounds.
limits:

  # Steps behind and ahead of its own for which a peer keeps what others say. A peer further behind
  # cannot catch up. (a whole number from 1 to 64)
  window: 4

  # Payloads up to this many bytes travel inside their announcement; larger ones are pulled. (a whole
  # number from 0 to 524288)
  inlineBytes: 65536

  # Time for all peers to load data and model, in milliseconds; after it, n - f that are ready
  # suffice. (a whole number from 1000 to 86400000)
  readyTimeoutMs: 120000

  # Time that a peer which is done stays for those that are not, in milliseconds. (a whole number from
  # 0 to 86400000)
  lingerMs: 30000
