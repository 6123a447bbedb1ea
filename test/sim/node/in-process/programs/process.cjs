const crypto = require("node:crypto");

console.log(require.main.filename === __filename, process.allowedNodeEnvironmentFlags.has("--no-warnings"));
console.log(typeof process.resourceUsage().maxRSS, performance.mark("a", { startTime: 2 }).entryType);
console.log(performance.measure("b", { start: "a", end: 5 }).duration);
require("node:fs").writeFileSync(".env", "OWN=1\nHOME=other");
process.loadEnvFile();
console.log(process.env.OWN, process.env.HOME === "other", require("node:inspector").url(), !require("node:v8").startupSnapshot.isBuildingSnapshot());
console.log(Object.keys(performance.eventLoopUtilization()), Array.isArray(process.getActiveResourcesInfo()));
const rejected = Promise.reject(new Error("unhandled"));
process.on("unhandledRejection", (_, promise) => console.log(promise === rejected));
const key = { key: Buffer.from(`302e020100300506032b657004220420${"01".repeat(32)}`, "hex"), format: "der", type: "pkcs8" };
crypto.randomBytes(1, () => console.log(crypto.sign(null, Buffer.from("a"), key)));
