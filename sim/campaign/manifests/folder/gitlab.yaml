# Searches a crash test, or the services of a Procfile, on 4 parallel jobs of GitLab CI. Use this file as .gitlab-ci.yml
# of a project that depends on faultline.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" || $CI_PIPELINE_SOURCE == "web"
stages: [simulate, merge]
variables:
  # Your folder of test commands, with its settings.
  TARGET: ./test
  # The packages that your commands and services need.
  PACKAGES: sqlite3
  # Seconds of search on each shard. The command takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Each pipeline tries new plans.
  FIRST_SEED: ${CI_PIPELINE_IID}0000000
default:
  image: node:26
  before_script: [npm ci]

shard:
  stage: simulate
  # faultline reads its shard from CI_NODE_INDEX and CI_NODE_TOTAL.
  parallel: 4
  timeout: 1h
  variables:
    # Raise it with SEARCH_S. Keep it below the limit of the job, so that the results are uploaded.
    RUNNER_SCRIPT_TIMEOUT: 25m
  retry: { max: 2, when: runner_system_failure }
  cache: { key: faultline-known, paths: [campaign/known], policy: pull }
  before_script:
    - npm ci
    - apt-get update && apt-get install --yes --no-install-recommends $PACKAGES
    # Build your program here. All shards must get the same bytes, or the merge refuses them.
  script:
    - npm exec --no -- faultline sim --search-s "$SEARCH_S" --target "$TARGET" --seed "$FIRST_SEED" --known campaign/known --accepted accepted-causes --out "campaign/results/$CI_NODE_INDEX"
  artifacts: { when: always, paths: [campaign] }

merge:
  stage: merge
  when: always
  cache: { key: faultline-known, paths: [campaign/known], when: always }
  script:
    - npm exec --no -- faultline merge campaign/results --known campaign/known --accepted accepted-causes --out campaign/results
  artifacts:
    when: always
    paths: [campaign]
    # The pipeline and its merge request show each cause of failure, with the command that repeats it.
    reports: { junit: campaign/results/junit.xml, codequality: campaign/results/code-quality.json }
