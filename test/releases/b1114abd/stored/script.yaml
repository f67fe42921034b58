# A swarm for a training script. Start it with: medoid up --swarm <this file> --trainer 'python train.py'
# The script chooses data, model and optimiser. docs/SETTINGS.md has all other settings.
format: script-1            # how medoid reads this file
name: swarm                 # shown on the page
n: 1                        # members, the founder included
f: 0                        # how many of them may fail or attack
training:
  steps: 3                  # rounds: passes through the script's loop
  scriptMomentum: 0         # the swarm adds none to the script's optimiser
agreement:
  protocol: local-steps     # who sends what in a round
  rule: lenient>clamp       # combines the members' updates
lookupTables: auto          # embeddings learn rows that few members use; or none, or further names
synchrony:
  late: 0                   # honest members that may answer too late
  deadlineMs: 600000
membership:
  policy: open              # open: the first that ask; listed: only those in peers
  peers: []                 # the ids that medoid key prints at the other members
  # names:                  # such as {12D3KooW...: Geneva}; or each member passes up --name
evaluation:
  everySteps: 1             # rounds between two calls of the script's evaluate
saveEverySteps: 2           # rounds between two saved models
limits:
  inlineBytes: 65536        # larger vectors are fetched, not gossiped
