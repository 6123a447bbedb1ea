# Compiles a Go server once, and searches it on 20 shards of GitHub Actions. Copy this file to .github/workflows of a
# project that depends on faultline. The shards need no Go, but all jobs need the same path for their checkout.
name: faultline
on:
  workflow_dispatch:
  schedule: [{ cron: "17 2 * * *" }]
permissions:
  contents: read
concurrency: faultline
env:
  # Your store file.
  TARGET: ./kv.ts
  # Seconds of search on each shard. The command takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Each run of the workflow tries new plans.
  FIRST_SEED: ${{ github.run_number }}0000000
  FAULTLINE_CACHE: faultline-builds

jobs:
  compile:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      # Also caches Go's modules and compiled packages.
      - uses: actions/setup-go@v6
        with: { go-version: stable }
      - run: npm ci
      # Compiles the server and runs one seed. A violation (exit code 1) must not keep the shards from searching.
      - run: npm exec --no -- faultline sim --target "$TARGET" --seed 1 --no-shrink --drills 0 || test $? = 1
      - uses: actions/upload-artifact@v7
        with:
          name: builds
          path: faultline-builds
          overwrite: true

  shard:
    needs: compile
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      # Only the number of combinations matters.
      matrix:
        tens: [0, 1]
        ones: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
    env:
      INDEX: ${{ strategy.job-index }}
      TOTAL: ${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      - uses: actions/download-artifact@v7
        with:
          name: builds
          path: faultline-builds
      - uses: actions/cache/restore@v5
        with:
          path: campaign/known
          key: faultline-known-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: faultline-known-
      - run: >-
          npm exec --no -- faultline sim --search-s "$SEARCH_S" --target "$TARGET" --seed "$FIRST_SEED" --shard "$((INDEX + 1))/$TOTAL"
          --known campaign/known --accepted accepted-causes --out "campaign/results/$INDEX"
        # Raise it with SEARCH_S. Keep it below the limit of the job, so that the results are uploaded.
        timeout-minutes: 25
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: shard-${{ strategy.job-index }}
          path: campaign
          overwrite: true

  merge:
    needs: shard
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      - uses: actions/download-artifact@v7
        with:
          pattern: shard-*
          path: campaign
          merge-multiple: true
      # Writes the summary of the job, and an annotation for each cause of failure.
      - run: npm exec --no -- faultline merge campaign/results --known campaign/known --accepted accepted-causes --out campaign/results
      - uses: actions/cache/save@v5
        # Without any artifact, an empty directory would replace the known failures.
        if: always() && hashFiles('campaign/known/**/*.json') != ''
        with:
          path: campaign/known
          key: faultline-known-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: report
          path: campaign
          overwrite: true
