module.exports = require("../../dist/bundles/missing-if-faultline-was-not-built--install-its-packed-file/sim.cjs");
