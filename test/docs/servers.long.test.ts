/*
 * Runs the first examples of the pages on testing a server. test/docs/guide.long.test.ts follows the guide.
 */
import { join } from "node:path";
import { test } from "vitest";
import { whyNoStockEtcd } from "../chaos/cluster/stock-etcd.ts";
import { expectToWork, firstExampleOf } from "../kit/readme-commands.ts";
import { whyNoRedis } from "../kit/redis.ts";
import { buildMsMax, whyNoGo } from "../sim/go/go.ts";
import { whyNotNative } from "../sim/linux/native.ts";
import { root } from "../tidy/sources.ts";

const install = [
  "mkdir node_modules",
  `ln -s "${root}" node_modules/faultline`,
  `ln -s "${join(root, "node_modules/ioredis")}" node_modules/ioredis`,
].map((text) => ({ text, output: [] }));

test.for([
  { page: "servers.md", heading: "A replicated server", whyNot: whyNotNative() ?? whyNoStockEtcd },
  { page: "store-files.md", heading: "A model of your own", whyNot: whyNotNative() ?? whyNoRedis() },
  { page: "servers.md", heading: "A server in Go", whyNot: whyNoGo() },
])("the first example of $heading works", { timeout: buildMsMax }, async ({ page, heading, whyNot }, { skip }) => {
  skip(whyNot !== undefined, whyNot);
  const { commands, files } = firstExampleOf(page, heading);
  await expectToWork([...install, ...commands], {}, files);
});
