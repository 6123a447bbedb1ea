# A million seeds as parallel jobs of GitLab CI. Use this file as .gitlab-ci.yml of a project that depends on faultline.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" || $CI_PIPELINE_SOURCE == "web"
stages: [simulate, merge]
variables:
  SEEDS: "1000000"
  # Seconds of guided search on each shard, after its seeds. The command then takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Names or --from FILE. Empty: all built-in scenarios.
  SCENARIOS: ""
default:
  image: node:26
  before_script: [npm ci]

shard:
  stage: simulate
  # faultline reads its shard from CI_NODE_INDEX and CI_NODE_TOTAL.
  parallel: 100
  timeout: 3h
  variables:
    # Below the limit of the job, so that the failures found so far are uploaded.
    RUNNER_SCRIPT_TIMEOUT: 170m
  retry: { max: 2, when: runner_system_failure }
  cache: { key: faultline-known, paths: [campaign/known], policy: pull }
  script:
    - npm exec --no -- faultline sim $SCENARIOS --seeds "$SEEDS" --search-s "$SEARCH_S" --known campaign/known --accepted accepted-causes --out "campaign/results/$CI_NODE_INDEX"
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
