#!/usr/bin/env bash
# Gives machine 1 of lab.sh what a user gets from registries, which that machine cannot reach. Its Docker must run.
#   debian:bookworm-slim             a minimal Debian 12 from debootstrap, without documentation, and with the libraries
#                                    of a Node from conda-forge
#   node:26-bookworm-slim, node:26   the same with this computer's libatomic, Node and npm, whatever their versions are.
#                                    That npm is offline, and has a cache with the packages that Faultline needs
#   /root/project                    a project with the packed file and its lock file. Of the installed packages, it
#                                    has only Faultline
set -euo pipefail
here=$(dirname "$(realpath "$0")")
debian=${FAULTLINE_LAB:?Set FAULTLINE_LAB to the folder of the machines.}/bookworm
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [ ! -e "$debian.tar" ]; then
  rm -rf "$debian"
  unshare --mount debootstrap --variant=minbase bookworm "$debian" ${MIRROR:-}
  rm -rf "$debian"/usr/share/{doc,info,locale,man}/* "$debian"/var/{cache/apt,lib/apt/lists}/*
  tar -cf "$debian.part" -C "$debian" .
  rm -r "$debian"
  mv "$debian.part" "$debian.tar"
fi

mkdir -p "$work"/{project,stage,node/root,node/usr/local/{bin,lib/node_modules}}
export npm_config_cache=$work/node/root/.npm
(cd "$here/../../../../.." && npm pack --silent --ignore-scripts --pack-destination "$work/project")
cd "$work/project"
echo '{ "private": true }' >package.json
# Without addresses in the lock file, npm would ask for documents that the cache lacks.
npm install --no-audit --ignore-scripts --omit-lockfile-registry-resolved=false --save-dev ./faultline-*.tgz
# The Dockerfile installs without a lock file, so it can choose other versions.
cp node_modules/faultline/package.json "$work/stage"
(cd "$work/stage" && sh -ec "$(sed -n 's/^RUN \(npm .*\)/\1/p' "$work/project/node_modules/faultline/Dockerfile")")

cd "$work/node"
"$here/copy-node.sh" usr/local
cp -r "$(dirname "$(realpath "$(command -v npm)")")/.." usr/local/lib/node_modules/npm
for name in npm npx; do ln -s "../lib/node_modules/npm/bin/$name-cli.js" "usr/local/bin/$name"; done
printf 'offline=true\nregistry=%s\n' "$(npm config get registry)" >root/.npmrc
# The Dockerfile copies no library of conda-forge into its last stage, so the Debian image must have those.
cp "$debian.tar" "$work/base.tar"
find usr/local/lib -maxdepth 1 -type f | tar -rf "$work/base.tar" -T -
cp "$work/base.tar" "$work/node.tar"
tar -rf "$work/node.tar" usr/local/{bin/*,lib/node_modules} root/.npm*
(cd / && tar -rf "$work/node.tar" usr/lib/*-linux-gnu/libatomic.so.1*)

on() { "$here/lab.sh" ssh 1 "$@"; }
import="docker import --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' -"
on "$import debian:bookworm-slim" <"$work/base.tar"
on "$import node:26-bookworm-slim && docker tag node:26-bookworm-slim node:26" <"$work/node.tar"
cd "$work"
tar -c project/{*.json,*.tgz,node_modules/faultline} | on 'rm -rf /root/project && tar -xC /root'
