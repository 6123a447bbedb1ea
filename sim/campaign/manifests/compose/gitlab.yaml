# Saves the images of a compose file once, and searches its services on 4 parallel jobs of GitLab CI. Use this file as
# .gitlab-ci.yml of a project that depends on faultline. Keep images/ out of your build contexts.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" || $CI_PIPELINE_SOURCE == "web"
stages: [images, simulate, merge]
variables:
  # The folder of your compose file. Put settings into its .env.
  TARGET: ./test
  # Seconds of search on each shard. The command takes at most a fifth of this plus 75 s longer.
  SEARCH_S: "600"
  # Each pipeline tries new plans.
  FIRST_SEED: ${CI_PIPELINE_IID}0000000
default:
  image: node:26
  before_script: [npm ci]

# Two builds of an image differ, so all shards get the images of this job. Only this job needs Docker.
images:
  stage: images
  image: docker:28
  services: ["docker:28-dind"]
  variables: { DOCKER_TLS_CERTDIR: /certs }
  before_script: []
  script:
    - cd "$TARGET"
    # A service may use the image that another one builds.
    - docker compose pull --ignore-buildable --ignore-pull-failures
    - docker compose build
    - mkdir -p images
    # An archive loses the digest of a pinned image, so its name must have it.
    - |
      for image in $(docker compose config --images | sort -u); do
        docker save -o "images/$(echo "$image" | sed 's,[/:@],-,g').tar" "$image"
      done
    # The shards have no Compose. This artifact contains the values of your variables.
    - docker compose config --format json --no-path-resolution -o compose.json
  artifacts: { paths: [$TARGET/images, $TARGET/compose.json], expire_in: 1 week }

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
    # The checkout is newer than this artifact, which would count as outdated.
    - touch "$TARGET/compose.json"
  script:
    - npm exec --no -- faultline sim --search-s "$SEARCH_S" --target "$TARGET" --seed "$FIRST_SEED" --known campaign/known --accepted accepted-causes --out "campaign/results/$CI_NODE_INDEX"
  artifacts: { when: always, paths: [campaign] }

merge:
  stage: merge
  dependencies: [shard]
  when: always
  cache: { key: faultline-known, paths: [campaign/known], when: always }
  script:
    - npm exec --no -- faultline merge campaign/results --known campaign/known --accepted accepted-causes --out campaign/results
  artifacts:
    when: always
    paths: [campaign]
    # The pipeline and its merge request show each cause of failure, with the command that repeats it.
    reports: { junit: campaign/results/junit.xml, codequality: campaign/results/code-quality.json }
