import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { parseShard, shardOfRunner } from "../../reports/cli/shard.ts";
import { manifests } from "./manifests.ts";

test.each(manifests)("the first and last job of $name are the first and last shard of a million seeds", (manifest) => {
  for (const index of [0, manifest.shards - 1]) {
    const env = { ...manifest.variables, ...manifest.variablesOfShard(index) };
    const command = execFileSync("/bin/sh", ["-c", `echo ${manifest.shardCommand}`], { env, encoding: "utf8" });
    expect(command).toContain("faultline sim --seeds 1000000 ");
    const shard = parseShard(/--shard (\S+)/.exec(command)?.[1] ?? "") ?? shardOfRunner(env);
    expect(shard).toMatchObject({ index: index + 1, count: manifest.shards });
  }
});
