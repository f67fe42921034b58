# A study: many runs of one training script. Every site gets this file, and accepts it by running
#   medoid study up <this file> --code <folder> --trainer <command>
# A run may differ from the settings below only as the section study allows. Any change makes another study.
format: script-1            # how medoid reads this file
edition: 3                  # which checks and defaults apply
name: swarm                 # shown on the dashboard
n: 2                        # members, the founder included
f: 0                        # how many of them may fail or attack
config: { step: 1 }         # such as {lr: 0.1}; the script reads it from medoid.config
training:
  steps: 3                  # rounds: passes through the script's loop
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
  policy: listed            # open: anyone may join; listed: only the ids in peers
  peers: [ 12D3KooWC2rXsFPGydSvW6YjVKkmiB81wiaM8cKeSAprA21rkNtL ] # the ids that medoid key prints at the other members
  # waitForAbsentMs:        # after this wait, listed members start without up to f of them
  # names:                  # such as {12D3KooW...: Geneva}; or each member passes up --name
evaluation:
  everySteps: 1             # rounds between two calls of the script's evaluate
saveEverySteps: 2           # rounds between two saved models
limits:
  inlineBytes: 65536        # larger vectors are fetched, not gossiped

study:
  # The only site that adds and cancels runs.
  founder: 12D3KooWFH66s135ucaQ1jnBMqGCmUcCr7Xop3FBAbiD5mHHP8VA
  # The maximum number of runs. Each site counts those that it has joined.
  runs: 100
  # The last day on which a run may start, in UTC.
  # until: 2028-12-31
  # A site stops a run after this time.
  hoursPerRun: 48
  # A run fails if too few sites have joined it within this time.
  hoursToJoin: 24
  # The disk limit for the study at each site. Nothing is deleted.
  diskGB: 50
  # The queue pauses after this many failed or refused runs in a row.
  pauseAfter: 3
  # Allows runs in which one site only evaluates.
  # leaveOneOut: { f: 0 }
  # Allows runs that only evaluate an earlier run's final model on each site's data.
  evaluations: true
  # The settings that the founder may change, each with a list of values or a range.
  vary:
    config.step: [ 1, 2 ]
