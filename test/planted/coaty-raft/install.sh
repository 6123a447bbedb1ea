#!/bin/sh
# Installs the package for server.mts into this folder.
set -eu
cd "$(dirname "$0")"
npm install --prefix . --no-save --ignore-scripts @coaty/consensus.raft@1.0.0
# The Raft core imports one constant from this module, which loads the native addon sqlite3. The core stays unchanged.
echo 'exports.emptyRaftData = null;' > node_modules/@coaty/consensus.raft/non-ported/raft-controller.js
