n: 4
f: 1
training: { steps: 16, momentum: 0 }
agreement: { protocol: local-steps }
synchrony: { late: 0, deadlineMs: 60000 }
saveEverySteps: 2
