# A swarm for a training script. Start it with: medoid up --swarm <this file> --trainer 'python train.py'
# The script chooses data, model and optimiser. docs/reference/SETTINGS.md has all other settings.
format: script-1            # how medoid reads this file
edition: 3                  # which checks and defaults apply
name: swarm                 # shown on the dashboard
n: 2                        # members, the founder included
f: 0                        # how many of them may fail or attack
# config:                   # such as {lr: 0.1}; the script reads it from medoid.config
training:
  steps: 4                  # rounds: passes through the script's loop
  scriptMomentum: 0         # extra momentum on top of a script's optimiser
agreement:
  protocol: local-steps     # who sends what in a round
  rule: lenient>clamp       # combines the members' updates
  sparseColumns: auto       # rare columns get a sound common deviation
  # commitReveal:           # members fix their updates before they see any
  # serverOptimiser:        # auto: Nesterov momentum, except for Flower apps; none: no momentum
lookupTables: auto          # embedding tables with a relaxed clamp: auto, none, or further names
synchrony:
  late: 0                   # honest members that may answer too late
  # waitForSlow:            # attackers cannot shut out a slow member by answering early
membership:
  policy: open              # open: anyone may join; listed: only the ids in peers
  peers: []                 # the ids that medoid key prints at the other members
  # waitForAbsentMs:        # after this wait, listed members start without up to f of them
  # names:                  # such as {12D3KooW...: Geneva}; or each member passes up --name
evaluation:
  everySteps: 1             # rounds between two calls of the script's evaluate
saveEverySteps: 2           # rounds between two saved models
limits:
  inlineBytes: 65536        # larger vectors are fetched, not gossiped
