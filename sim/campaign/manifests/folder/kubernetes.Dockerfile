# An image with a folder of test commands, for ../kubernetes-shards.yaml and ../kubernetes-merge.yaml. Build it in the root
# of a project that depends on faultline. Then enter its name in both files, and set these values in the ConfigMap:
#
#   SCENARIOS: --target /src/test
#   SEEDS: "1"
#
# The shards divide the points of each seed, so a small test needs far fewer than 100 of them.
# For a compose file, first save images/ and compose.json in its folder, as the job `images` of ../compose/gitlab.yaml does.

FROM node:26-bookworm
# The packages that your commands and services need.
ARG PACKAGES=sqlite3
RUN apt-get update && apt-get install --yes --no-install-recommends $PACKAGES
WORKDIR /src
COPY --chown=10001:10001 . .
RUN npm ci
# Build your program here.
ENV FAULTLINE_CACHE=/tmp/faultline-cache PATH=/src/node_modules/.bin:$PATH
USER 10001:10001
