# compare.yaml
name: My model under my attack
swarm: swarm.yaml
trainer: node train.ts
attack: ./reverse.ts
arms:
  - { label: MDA }
  - { label: averaging, f: 0, byzantine: 1, agreement: { rule: average, modelRule: average } }
