# Recorded from the build of 8ddb182 by scripts/releases/add.ts. Do not edit.

library:
  library.mjs:
    exit: 0
    output:
      median: 5.000 -10.000
      trmean: 6.200 -12.400
      krum: 3.000 -6.000
      bulyan: 2.000 -6.667
      nnm>trmean: 5.333 -10.667
      an unknown rule: GAR_UNKNOWN_RULE
      too few vectors: GAR_TOO_FEW_VECTORS
      a missing swarm file: SWARM_UNREADABLE
      no peer: DAEMON_NOT_RUNNING
      shapes:
        report:
          peer: string
          swarm:
            id: string
            name: string
            n: 1
            f: 0
            servers: { each: [] }
            steps: 2
            model: string
            protocol: string
            profile: string
            rule: string
            modelRule: string
            combines:
              each: { phase: string, rule: string }
          standing: string
          outsideProof: false
          role: peer
          pid: number
          addresses: { each: string }
          phase: done
          backend: string
          step: 2
          doing: string
          stalled: boolean
          members:
            each: { peer: string, self: boolean, connected: boolean, role: string, lastHeardStep: number, missed: number }
          gradient:
            before: number
            rounds: number
            exchanges:
              each: { late: number, factor: number }
            unproven: number
          model:
            before: number
            rounds: number
            exchanges:
              each: { late: number, factor: number }
            unproven: number
          times: { compute: number, network: number, rule: number, waiting: number }
          quorum: { met: boolean, lapses: number }
          unprovenRounds: number
          fallbackRounds: number
          refusedSteps: number
          measuredAgreements: number
          unshrunkAgreements: number
          faults: { each: [] }
          evaluation: { step: 2, accuracy: number, loss: number, samples: number }
          bytesIn: number
          bytesOut: number
          rssBytes: number
          stepMs: { each: number }
          modelPath: string
          seconds: number
mistakes:
  --version: { exit: 0, output: N.N.N }
  an unknown flag: { exit: 2 }
  init wrong.yaml: { exit: 2, code: SWARM_FILE_EXISTS }
  init s.yaml --set nothing=1: { exit: 2, code: SWARM_UNKNOWN_FIELD }
  check missing.yaml: { exit: 2, code: SWARM_UNREADABLE }
  check wrong.yaml: { exit: 2, code: SWARM_BAD_VALUE }
  check unproven.yaml --json:
    exit: 3
    code: AGREEMENT_OUTSIDE_PROOF
    output:
      protocol: string
      servers: { each: [] }
      n: 4
      f: 1
      late: number
      policy: string
      profile: string
      standing: string
      sentence: string
      phases:
        each:
          phase: string
          rule: string
          bound: string
          needed: number
          factor: "null"
          of: "null"
          source: "null"
          rounds: { first: number, last: number }
          standing: string
          sentence: string
  check unproven.yaml --outside-proof: { exit: 0 }
  up --swarm unproven.yaml --data a: { exit: 3, code: AGREEMENT_OUTSIDE_PROOF }
  up --data empty: { exit: 2, code: DAEMON_NOTHING_TO_RUN }
  status --json: { exit: 1, code: DAEMON_NOT_RUNNING, output: none }
digits:
  init s.yaml --set n=2 --set f=0 --set training.steps=2 --set synchrony.deadlineMs=600000 --set evaluation.everySteps=1 --set agreement.protocol=learn --set agreement.rule=nnm>trmean --set evaluation.samples=100: { exit: 0 }
  s.yaml:
    name: string
    n: 2
    f: 0
    seed: number
    task: { data: string, split: string, alpha: number }
    model: string
    training:
      steps: 2
      batch: number
      momentum: number
      weightDecay: number
      learningRate: { kind: constant, rate: number, factor: number, everySteps: number, decay: number }
    agreement: { protocol: string, profile: string, halvings: string, rounds: string, modelRounds: string, growingBatch: boolean, rule: string, modelRule: string }
    synchrony: { policy: string, late: number, deadlineMs: number, missLimit: number }
    membership:
      policy: string
      peers: { each: [] }
      roles: {}
    evaluation: { everySteps: number, samples: number }
    saveEverySteps: number
    limits: { window: number, inlineBytes: number, readyTimeoutMs: number, lingerMs: number }
  check s.yaml --json:
    exit: 0
    output:
      protocol: string
      servers: { each: [] }
      n: 2
      f: 0
      late: number
      policy: string
      profile: string
      standing: string
      sentence: string
      phases:
        each:
          phase: string
          rule: string
          bound: string
          needed: number
          factor: null or number
          of: null or string
          source: null or string
          rounds: { first: number, last: number }
          standing: string
          sentence: string
  "status --json # before the run":
    exit: 0
    output:
      pid: number
      peer: string
      addresses: { each: string }
      phase: admission
      swarm:
        id: string
        name: string
        n: 2
        f: 0
        servers: { each: [] }
        steps: 2
        model: string
        protocol: string
        profile: string
        rule: string
        modelRule: string
        combines:
          each: { phase: string, rule: string }
      standing: string
      outsideProof: false
      step: 0
      doing: string
      stalled: boolean
      members: { each: [] }
      times: { compute: number, network: number, rule: number, waiting: number }
      unprovenRounds: number
      fallbackRounds: number
      refusedSteps: number
      measuredAgreements: number
      unshrunkAgreements: number
      faults: { each: [] }
      bytesIn: number
      bytesOut: number
      rssBytes: number
  up --swarm: { exit: 0 }
  up --join --json:
    exit: 0
    output:
      peer: string
      swarm:
        id: string
        name: string
        n: 2
        f: 0
        servers: { each: [] }
        steps: 2
        model: string
        protocol: string
        profile: string
        rule: string
        modelRule: string
        combines:
          each: { phase: string, rule: string }
      standing: string
      outsideProof: false
      role: peer
      pid: number
      addresses: { each: string }
      phase: done
      backend: string
      step: 2
      doing: string
      stalled: boolean
      members:
        each: { peer: string, self: boolean, connected: boolean, role: string, lastHeardStep: number, missed: number }
      gradient:
        before: number
        rounds: number
        exchanges:
          each: { late: number, factor: number }
        unproven: number
      model:
        before: number
        rounds: number
        exchanges:
          each: { late: number, factor: number }
        unproven: number
      times: { compute: number, network: number, rule: number, waiting: number }
      quorum: { met: boolean, lapses: number }
      unprovenRounds: number
      fallbackRounds: number
      refusedSteps: number
      measuredAgreements: number
      unshrunkAgreements: number
      faults: { each: [] }
      evaluation: { step: 2, accuracy: number, loss: number, samples: number }
      bytesIn: number
      bytesOut: number
      rssBytes: number
      stepMs: { each: number }
      modelPath: string
      seconds: number
  up --log json: { level: string, time: string, msg: string }
  report.json:
    peer: string
    swarm:
      id: string
      name: string
      n: 2
      f: 0
      servers: { each: [] }
      steps: 2
      model: string
      protocol: string
      profile: string
      rule: string
      modelRule: string
      combines:
        each: { phase: string, rule: string }
    standing: string
    outsideProof: false
    role: peer
    pid: number
    addresses: { each: string }
    phase: done
    backend: string
    step: 2
    doing: string
    stalled: boolean
    members:
      each: { peer: string, self: boolean, connected: boolean, role: string, lastHeardStep: number, missed: number }
    gradient:
      before: number
      rounds: number
      exchanges:
        each: { late: number, factor: number }
      unproven: number
    model:
      before: number
      rounds: number
      exchanges:
        each: { late: number, factor: number }
      unproven: number
    times: { compute: number, network: number, rule: number, waiting: number }
    quorum: { met: boolean, lapses: number }
    unprovenRounds: number
    fallbackRounds: number
    refusedSteps: number
    measuredAgreements: number
    unshrunkAgreements: number
    faults: { each: [] }
    evaluation: { step: 2, accuracy: number, loss: number, samples: number }
    bytesIn: number
    bytesOut: number
    rssBytes: number
    stepMs: { each: number }
    modelPath: string
    seconds: number
  .medoid/: [ founder, founder/identity.key, founder/model.safetensors, founder/swarm.json ]
stored-swarm-file:
  up --swarm s.yaml --data a --json:
    exit: 0
    output:
      peer: string
      swarm:
        id: string
        name: string
        n: 1
        f: 0
        servers: { each: [] }
        steps: 2
        model: string
        protocol: string
        profile: string
        rule: string
        modelRule: string
        combines:
          each: { phase: string, rule: string }
      standing: string
      outsideProof: false
      role: peer
      pid: number
      addresses: { each: string }
      phase: done
      backend: string
      step: 2
      doing: string
      stalled: boolean
      members:
        each: { peer: string, self: boolean, connected: boolean, role: string, lastHeardStep: number, missed: number }
      gradient:
        before: number
        rounds: number
        exchanges:
          each: { late: number, factor: number }
        unproven: number
      model:
        before: number
        rounds: number
        exchanges:
          each: { late: number, factor: number }
        unproven: number
      times: { compute: number, network: number, rule: number, waiting: number }
      quorum: { met: boolean, lapses: number }
      unprovenRounds: number
      fallbackRounds: number
      refusedSteps: number
      measuredAgreements: number
      unshrunkAgreements: number
      faults: { each: [] }
      evaluation: { step: 2, accuracy: number, loss: number, samples: number }
      bytesIn: number
      bytesOut: number
      rssBytes: number
      stepMs: { each: number }
      modelPath: string
      seconds: number
  a/: [ identity.key, model.safetensors, swarm.json ]
  "status --data a --json # after the run": { exit: 1, code: DAEMON_NOT_RUNNING, output: none }
  status --data finished: { exit: 1, code: DAEMON_NOT_RUNNING }
demo:
  demo --peers 4 --byzantine 1 --attack nan --steps 2 --report report.json: { exit: 0 }
  report.json:
    swarm: { n: 4, f: 1, rule: string, modelRule: string, protocol: string, steps: 2, model: string }
    seconds: number
    spread: number
    peers:
      each: { peer: string, pid: number, honest: boolean, attack: null or string, accuracy: null or number, steps: number, bytesIn: number, bytesOut: number, rssBytes: number, stepMs: number }
rules:
  aggregate v.json --rule median --f 1: { exit: 0, output: "[3,3]" }
  aggregate v.json --rule krum --f 1 --explain --json:
    exit: 0
    output:
      rule: string
      n: 5
      d: number
      f: 1
      result: { each: number }
      explanation:
        rule: string
        bound: string
        kept: { each: number }
        weights: { each: number }
        scores: { each: number }
        measured:
          each:
            of: string
            stage: number
            distances: { each: number }
  aggregate v.json --rule nnm>trmean --f 1 --out v.npy: { exit: 0 }
  v.npy: exists
  aggregate v.json --rule nothing --f 1: { exit: 2, code: GAR_UNKNOWN_RULE }
  aggregate v.json --rule krum --f 3: { exit: 2, code: GAR_TOO_FEW_VECTORS }
  conformance vectors --json:
    exit: 0
    output:
      each: { id: string, file: string, conformance: string, outcome: string, passed: number, failed: number, skipped: number }
simulations:
  simulate s.yaml --jobs 1 --out out --json simulate.json: { exit: 0 }
  simulate.json:
    name: string
    arms:
      each:
        arm: number
        label: string
        runs: number
        outcomes: { done: number }
        standing: string
        sentence: "null"
        accuracy: "null"
        loss: { mean: number, least: number, most: number }
        spread: { mean: number, least: number, most: number }
        steps: number
        unprovenRounds: number
        fallbackRounds: number
        refusedSteps: number
        contraction:
          gradient: { agreements: number, unshrunk: number, factor: number, before: number, after: number }
          model: { agreements: number, unshrunk: number, factor: "null", before: number, after: number }
        work: { gradients: number, messages: number, bytes: number, mostMessages: number, mostBytes: number }
        virtualMs: number
  out/: [ curves.csv, loss.svg, runs.jsonl, spread.svg, summary.csv, times.csv ]
  out/runs.jsonl:
    each:
      format: number
      digest: string
      arm: number
      label: string
      seed: number
      outcome: string
      sentence: "null"
      standing: string
      final: { loss: number, accuracy: "null", leastAccuracy: "null", spread: number }
      curve: { each: [] }
      steps: number
      unprovenRounds: number
      fallbackRounds: number
      refusedSteps: number
      contraction:
        gradient: { agreements: number, unshrunk: number, factor: number, before: number, after: number }
        model: { agreements: number, unshrunk: number, factor: "null", before: number, after: number }
      work: { gradients: number, messages: number, bytes: number, mostMessages: number, mostBytes: number }
      virtualMs: number
      traceHash: string
  out/curves.csv: { arm: 1, label: 2, seed: 3, step: 4, accuracy: 5, least_accuracy: 6, loss: 7, spread: 8 }
  out/summary.csv: { arm: 1, label: 2, standing: 3, runs: 4, done: 5, diverged: 6, stalled: 7, refused: 8, accuracy: 9, accuracy_least: 10, accuracy_most: 11, loss: 12, loss_least: 13, loss_most: 14, spread: 15, spread_least: 16, spread_most: 17, steps: 18, unproven_rounds: 19, fallback_rounds: 20, refused_steps: 21, gradient_agreements: 22, gradient_unshrunk: 23, gradient_factor: 24, gradient_before: 25, gradient_after: 26, model_agreements: 27, model_unshrunk: 28, model_factor: 29, model_before: 30, model_after: 31, gradients: 32, messages_a_member: 33, bytes_a_member: 34, most_messages: 35, most_bytes: 36, virtual_ms: 37, sentence: 38 }
  compare s.yaml --jobs 1 --json compare.json: { exit: 0 }
  break --rule median --members 4 --f 1 --attack sign-flip --steps 2 --json break.json: { exit: 0 }
  compare.json:
    name: string
    points:
      each:
        f: number
        attacks: { each: string }
        links: string
        systems:
          each:
            system: string
            n: number
            members: number
            standing: string
            reason: "null"
            unprovenRounds: number
            fallbackRounds: number
            steps: number
            cells:
              each: { kind: string, accuracy: "null", loss: number, spread: number, refusedSteps: number }
            cost:
              attack: string
              summary:
                arm: number
                label: string
                runs: number
                outcomes: { done: number }
                standing: string
                sentence: "null"
                accuracy: "null"
                loss: { mean: number, least: number, most: number }
                spread: { mean: number, least: number, most: number }
                steps: number
                unprovenRounds: number
                fallbackRounds: number
                refusedSteps: number
                contraction:
                  gradient: { agreements: number, unshrunk: number, factor: number, before: number, after: number }
                  model: { agreements: number, unshrunk: number, factor: "null", before: number, after: number }
                work: { gradients: number, messages: number, bytes: number, mostMessages: number, mostBytes: number }
                virtualMs: number
  break.json:
    rule: string
    modelRule: string
    n: 4
    f: 1
    byzantine: number
    seed: number
    unharmed: number
    attacks:
      each: { attack: string, harm: number, above: number }
lines-of-a-run:
  init:
    swarm file: { "1": swarm file   s.yaml }
    swarm id: { "1": swarm id     HEX }
    key: { "1": key          a/identity.key (ADVICE) }
    founder: { "1": founder      PEER }
  up:
    id: { "1": id      HEX }
    peer: { "1": peer    PEER in a }
    listen: { "1": listen  ADDRESS/p2p/PEER }
    join: { "1": join    medoid up --join ADDRESS/p2p/PEER --swarm-id HEX }
    done: { "1": done    N steps in N s, "2": N of N test samples right }
    model: { "1": model   DIRECTORY/a/model.safetensors }
