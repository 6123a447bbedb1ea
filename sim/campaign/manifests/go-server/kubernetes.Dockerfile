# An image with a compiled Go server, for ../kubernetes-shards.yaml and ../kubernetes-merge.yaml. Build it in the root of a
# project that depends on faultline. Then enter its name in both files, and set these values in the ConfigMap:
#
#   SCENARIOS: --target /src/kv.ts
#   SEEDS: 1..100
#
# Each shard runs one of these seeds before its search. Another range gives another search.

FROM node:26-bookworm AS compile
RUN apt-get update && apt-get install --yes --no-install-recommends golang-go
WORKDIR /src
COPY . .
RUN npm ci
ARG TARGET=./kv.ts
ENV FAULTLINE_CACHE=faultline-builds
# Compiles the server and runs one seed. A violation (exit code 1) must not keep the shards from searching.
RUN npm exec --no -- faultline sim --target "$TARGET" --seed 1 --no-shrink --drills 0 || test $? = 1

# The shards need no Go. They find the build only if the sources have the same path.
FROM node:26-bookworm-slim
COPY --from=compile --chown=10001:10001 /src /src
ENV FAULTLINE_CACHE=/src/faultline-builds PATH=/src/node_modules/.bin:$PATH
USER 10001:10001
