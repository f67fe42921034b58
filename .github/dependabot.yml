# "Update a dependency" in scripts/README.md lists the steps that an update may need by hand.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    groups:
      # The packages of each group work only in matching versions.
      libp2p:
        patterns: [libp2p, '@libp2p/*', '@chainsafe/*', '@multiformats/*']
      onnxruntime:
        patterns: ['onnxruntime-*']
      tensorflow:
        patterns: ['@tensorflow/*']
  - package-ecosystem: pip
    directory: /test/pytorch
    schedule:
      interval: monthly
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
