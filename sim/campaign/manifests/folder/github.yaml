# Searches a crash test, or the services of a Procfile, on 4 shards of GitHub Actions. Copy this file to
# .github/workflows of a project that depends on faultline.
name: faultline
on:
  workflow_dispatch:
  schedule: [{ cron: "17 2 * * *" }]
permissions:
  contents: read
concurrency: faultline
env:
  # Your folder of test commands, with its settings.
  TARGET: ./test
  # The packages that your commands and services need.
  PACKAGES: sqlite3
  # Seconds of search on each shard. The command takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Each run of the workflow tries new plans.
  FIRST_SEED: ${{ github.run_number }}0000000

jobs:
  shard:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      # Only the number of entries matters.
      matrix:
        shard: [1, 2, 3, 4]
    env:
      INDEX: ${{ strategy.job-index }}
      TOTAL: ${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      - run: sudo apt-get update && echo "$PACKAGES" | xargs sudo apt-get install --yes --no-install-recommends
      # Build your program here. All shards must get the same bytes, or the merge refuses them.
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
    runs-on: ubuntu-24.04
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
