# This workflow has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    # Every night runs all tests. Monday's run adds the long searches.
    - cron: '17 3 * * 1'
    - cron: '17 3 * * 0,2-6'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v3
      # The checks install system packages and create network namespaces, which needs root on Ubuntu.
      - run: sudo env "PATH=$PATH" .ci/run ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--all' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: test-logs
          path: node_modules/.cache/test-logs
          include-hidden-files: true

  # The demo, the quick tests and the wheel on Apple Silicon.
  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm start
      - run: npm test
      - run: npm run wheel
      - name: Run the demo from the wheel
        run: |
          python3 -m venv "$RUNNER_TEMP/wheel"
          "$RUNNER_TEMP/wheel/bin/pip" install --no-index dist/wheels/*.whl
          "$RUNNER_TEMP/wheel/bin/medoid" demo
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: test-logs-macos
          path: node_modules/.cache/test-logs
          include-hidden-files: true

  # Users cannot patch a bundled dependency, so an advisory calls for a release.
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm audit --omit=dev --package-lock-only

  # About three hours on two slow cores, by calculation from samples.
  long:
    if: github.event.schedule == '17 3 * * 1' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      - run: npm run fuzz
      - run: sudo env "PATH=$PATH" npm run test:long
