/*
 * Every interaction file starts with a paragraph that states the rule it protects and what would go wrong without it.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { dataFilesIn } from "../kit/datadriven.ts";
import { root } from "./sources.ts";

/** Folders with interaction files, and the least number of files in each. */
const folders = { "test/core/raft/testdata": 40, "test/core/storage/testdata": 8 } as const;

/** Returns what is wrong with the start of a file; undefined if it states a rule and an example follows. */
function faultOf(text: string): string | undefined {
  const [rule = "", example = ""] = text.split("\n\n");
  if (!rule.split("\n").every((line) => line.startsWith("# "))) return "the first paragraph is not a comment";
  if (rule.split(/\s+/).length <= 12 || !rule.endsWith(".")) return "the first paragraph is not a complete sentence";
  return /^(?:# |cluster |new )/.test(example) ? undefined : "no example follows the rule";
}

describe.each(Object.entries(folders))("%s", (folder, filesMin) => {
  const names = dataFilesIn(join(root, folder));

  test(`has at least ${filesMin} files`, () => {
    expect(names.length).toBeGreaterThanOrEqual(filesMin);
  });

  test.each(names)("%s starts with the rule that it protects", (name) => {
    expect(faultOf(readFileSync(join(root, folder, name), "utf8"))).toBeUndefined();
  });
});

const rule = "# A follower rejects an append whose previous entry it lacks, because its log would have a gap.";

test.each(["cluster 3\n----\nok\n", "# Appends.\n\ncluster 3\n----\nok\n", `${rule}\n\n----\nok\n`])(
  "the check detects a file without a rule or an example: %j",
  (text) => {
    expect(faultOf(text)).toBeDefined();
    expect(faultOf(`${rule}\n\ncluster 3\n----\nok\n`)).toBeUndefined();
  },
);
