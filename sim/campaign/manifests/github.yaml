# A million seeds as a matrix of GitHub Actions. Copy this file to .github/workflows of a project that depends on faultline.
name: faultline
on: workflow_dispatch
permissions:
  contents: read
concurrency: faultline
env:
  SEEDS: "1000000"
  # Seconds of guided search on each shard, after its seeds. The command then takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Names or --from FILE. Empty: all built-in scenarios.
  SCENARIOS: ""

jobs:
  shard:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      # Only the number of combinations matters.
      matrix:
        tens: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
        ones: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
    env:
      INDEX: ${{ strategy.job-index }}
      TOTAL: ${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      - uses: actions/cache/restore@v5
        with:
          path: campaign/known
          key: faultline-known-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: faultline-known-
      - run: >-
          npm exec --no -- faultline sim $SCENARIOS --seeds "$SEEDS" --search-s "$SEARCH_S" --shard "$((INDEX + 1))/$TOTAL"
          --known campaign/known --accepted accepted-causes --out "campaign/results/$INDEX"
        # Below the limit of the job, so that the failures found so far are uploaded.
        timeout-minutes: 330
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
