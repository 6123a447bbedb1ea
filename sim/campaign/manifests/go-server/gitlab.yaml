# Compiles a Go server once, and searches it on 20 parallel jobs of GitLab CI. Use this file as .gitlab-ci.yml of a project
# that depends on faultline. The shards need no Go, but all jobs need the same path for their checkout.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" || $CI_PIPELINE_SOURCE == "web"
stages: [compile, simulate, merge]
variables:
  # Your store file.
  TARGET: ./kv.ts
  # Seconds of search on each shard. The command takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Each pipeline tries new plans.
  FIRST_SEED: ${CI_PIPELINE_IID}0000000
  FAULTLINE_CACHE: faultline-builds
default:
  image: node:26
  before_script: [npm ci]

compile:
  stage: compile
  variables:
    GOCACHE: $CI_PROJECT_DIR/.go/build
    GOMODCACHE: $CI_PROJECT_DIR/.go/modules
  cache: { key: faultline-go, paths: [.go] }
  script:
    - apt-get update && apt-get install --yes --no-install-recommends golang-go
    # Compiles the server and runs one seed. A violation (exit code 1) must not keep the shards from searching.
    - npm exec --no -- faultline sim --target "$TARGET" --seed 1 --no-shrink --drills 0 || test $? = 1
  artifacts: { paths: [faultline-builds], expire_in: 1 week }

shard:
  stage: simulate
  # faultline reads its shard from CI_NODE_INDEX and CI_NODE_TOTAL.
  parallel: 20
  timeout: 1h
  variables:
    # Raise it with SEARCH_S. Keep it below the limit of the job, so that the results are uploaded.
    RUNNER_SCRIPT_TIMEOUT: 25m
  retry: { max: 2, when: runner_system_failure }
  cache: { key: faultline-known, paths: [campaign/known], policy: pull }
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
