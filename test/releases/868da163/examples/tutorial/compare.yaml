# compare.yaml
name: My model under my attack
swarm: learn.yaml
trainer: node train.ts
attack: ./reverse.ts
arms:
  - { label: median }
  - { label: averaging, f: 0, byzantine: 1, agreement: { rule: average, modelRule: average } }
