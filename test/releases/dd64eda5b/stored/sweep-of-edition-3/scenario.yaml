name: small
n: 4
f: 1
attack: [none, sign-flip]
task: { data: quadratic, dimension: 3 }
training: { steps: 2 }
agreement: { rule: trmean }
synchrony: { late: 0 }
edition: 3
