#!/usr/bin/env bash
# copy-node.sh FOLDER: copies this computer's Node to FOLDER/bin/node. A Node from conda-forge has its libraries beside it,
# in ../lib, so those go to FOLDER/lib.
set -euo pipefail
node=$(node -p process.execPath)
install -D "$node" "$1/bin/node"
mkdir -p "$1/lib"
ldd "$node" | awk -v own="$(dirname "$node")/../" 'index($3, own) == 1 { print $3 }' | xargs -r cp -t "$1/lib"
