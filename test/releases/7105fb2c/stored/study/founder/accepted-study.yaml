# A study: many runs of one training script. Every site gets this file, and accepts it by running
#   medoid study up <this file> --code <folder> --trainer 'python train.py'
# A run may differ from the settings below only as the section study allows. Any change makes another study.
format: script-1            # how medoid reads this file
edition: 2                  # which checks and defaults apply; with 2, members need medoid 0.5.0
name: swarm                 # shown on the dashboard
n: 2                        # members, the founder included
f: 0                        # how many of them may fail or attack
config: { step: 1 }         # such as {lr: 0.1}; the script reads it from medoid.config
training:
  steps: 3                  # rounds: passes through the script's loop
  scriptMomentum: 0         # extra momentum on top of the script's optimiser
agreement:
  protocol: local-steps     # who sends what in a round
  rule: lenient>clamp       # combines the members' updates
lookupTables: auto          # embedding tables with a relaxed clamp: auto, none, or further names
synchrony:
  late: 0                   # honest members that may answer too late
membership:
  policy: listed            # open: anyone may join; listed: only the ids in peers
  peers: [ 12D3KooWSNeP1SRD9HjrywrUbNkKuHbsFEVc8E18rDjsamcpC1TK ] # the ids that medoid key prints at the other members
  # names:                  # such as {12D3KooW...: Geneva}; or each member passes up --name
evaluation:
  everySteps: 1             # rounds between two calls of the script's evaluate
saveEverySteps: 2           # rounds between two saved models
limits:
  inlineBytes: 65536        # larger vectors are fetched, not gossiped

study:
  # The only site that adds and cancels runs.
  founder: 12D3KooWCrwVQck5to3WF21hMFqueZz53MWt21USxZgFWkTreCaY
  # The maximum number of runs. A run counts once all sites have joined it.
  runs: 100
  # The last day on which a run may start, in UTC.
  # until: 2027-12-31
  # A site stops a run after this time.
  hoursPerRun: 48
  # A run fails if a site has not joined it within this time.
  hoursToJoin: 24
  # The disk limit for the study at each site. Nothing is deleted.
  diskGB: 50
  # The queue pauses after this many failed or refused runs in a row.
  pauseAfter: 3
  # Allows runs in which one site only evaluates.
  # leaveOneOut: { f: 0 }
  # The settings that the founder may change, each with a list of values or a range.
  vary:
    config.step: [ 1, 2 ]
