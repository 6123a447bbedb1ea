import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { parseShard, shardOfRunner } from "../../../reports/host/shard.ts";
import { folderManifests, goManifests, type Manifest, manifests } from "./manifests.ts";

function expectShardsOf(manifest: Manifest, words: RegExp): void {
  for (const index of [0, manifest.shards - 1]) {
    const env = { ...manifest.variables, ...manifest.variablesOfShard(index) };
    const command = execFileSync("/bin/sh", ["-c", `echo ${manifest.shardCommand}`], { env, encoding: "utf8" });
    expect(command).toMatch(words);
    const shard = parseShard(/--shard (\S+)/.exec(command)?.[1] ?? "") ?? shardOfRunner(env);
    expect(shard).toMatchObject({ index: index + 1, count: manifest.shards });
  }
}

test.each(manifests)("the first and last job of $name are the first and last shard of a million seeds", (manifest) => {
  expectShardsOf(manifest, /faultline sim --seeds 1000000 /);
});

test.each(goManifests)("the jobs of $name are the shards of a search of a Go server, and get its build", (manifest) => {
  expectShardsOf(manifest, /faultline sim (?=.*--search-s 600 )(?=.*--target \.\/kv\.ts )/);
  const cache = manifest.variables["FAULTLINE_CACHE"];
  expect(manifest.builds).toEqual({ upload: cache, download: cache });
});

test.each(folderManifests)("the jobs of $name are the shards of a search of a folder", (manifest) => {
  expectShardsOf(manifest, /faultline sim (?=.*--search-s 600 )(?=.*--target \.\/test )/);
});
