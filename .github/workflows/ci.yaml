name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read

jobs:
  debian:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # Drills create network namespaces, mounts and loop devices.
    container: { image: "node:26-bookworm", options: --privileged --init }
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - run: bash .ci/run

  # Native guests on a real arm64 processor. The runner must have Linux 6.12 or later.
  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    container: { image: "node:26-trixie", options: --privileged --init }
    steps:
      - uses: actions/checkout@v7
      - run: apt-get update -q
      - run: apt-get install -q -y --no-install-recommends busybox-static default-jdk-headless gdb golang-go postgresql redis-server
      - run: npm ci
      - shell: bash
        run: >-
          npx vitest run
          test/sim/linux/{guests,calls,sockets,disk,arm64,arm64-effects,remembered-programs,container,processor,sanitizers,debuggers,backtrace/c}.real.test.ts
          test/sim/linux/platforms/{other-processor.real,commands.long,languages.long,programs.long}.test.ts

  # The parts that the README expects to work on other systems.
  other-systems:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: macOS, os: macos-latest, members: true }
          - { name: Windows, os: windows-latest, members: false }
          - { name: Alpine, os: ubuntu-latest, container: "node:26-alpine", members: true }
    name: ${{ matrix.name }}
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        if: ${{ !matrix.container }}
        with: { node-version: 26 }
      - run: npm ci
      - run: node dist/faultline.js sim --seeds 100 --verify
      - run: node dist/faultline.js sim steady --seed 1 --out reports/out
      - run: node dist/faultline.js check reports/out/steady-1/history.jsonl
      - run: npx vitest run test/sim/targets/client/same-seed.test.ts test/sim/targets/client/watch.test.ts
      - run: node dist/faultline.js drill leader-cut-off --seed 1
        if: ${{ matrix.members }}
