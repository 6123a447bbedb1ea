# Attaches the packed file to the release of a tag such as v0.2.0. It installs without a build and without scripts.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write

jobs:
  long-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        part:
          - replay
          - example
          - real-bugs
          - simulator
          - in-process
          - applications
          - cores
          - go
          - etcd
          - native
          - native-members
          - arm64
          - arm64-programs
          - arm64-languages
          - crash-tests
          - services
          - clients
          - commands
          - store-commands
          - broken-stores
          - worlds
          - checks
          - drills
          - drill-targets
          - procedures
          - hosts
          - hosts-servers
          - hosts-containers
          - runtimes
          - docker
          - member
          - file-steps
          - runbooks
          - compat
          - manual
          - package
          - first-steps
          - later-steps
          - releases
          - repetitions
    # Drills create network namespaces, mounts and loop devices.
    container: { image: "node:26-bookworm", options: --privileged --init }
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - run: bash .ci/install-packages
      - run: npm ci
      - if: matrix.part == 'clients'
        run: apt-get install -q -y python3-requests python3-redis postgresql
      - if: startsWith(matrix.part, 'arm64')
        run: apt-get install -q -y --no-install-recommends qemu-system-arm e2fsprogs kmod cpio xz-utils default-jdk-headless
      - if: startsWith(matrix.part, 'hosts') || matrix.part == 'runtimes' || matrix.part == 'docker'
        run: apt-get install -q -y --no-install-recommends qemu-system-x86 qemu-utils debootstrap e2fsprogs openssh-client socat
      - run: npm run test:long -- ${{ matrix.part }}

  pack:
    needs: long-tests
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - name: The tag names the version of the package
        run: test "$GITHUB_REF_NAME" = "v$(node --print 'require("./package.json").version')"
      - run: npm ci
      - run: npm pack
      - name: The packed file runs in an empty project
        run: |
          cd "$(mktemp -d)" && npm init --yes && npm install --ignore-scripts "$GITHUB_WORKSPACE"/faultline-*.tgz
          npx --no -- faultline all --seeds 20
      - run: gh release create "$GITHUB_REF_NAME" faultline-*.tgz --generate-notes
        env:
          GH_TOKEN: ${{ github.token }}
