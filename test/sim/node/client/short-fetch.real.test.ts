/*
 * The short way through `fetch` against Node's own. The runner has the cases.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { nodePrograms } from "../in-process/lone.ts";

test.for(nodePrograms)("a client and its server see the same of both ways through the fetch of %s", async (program) => {
  const runner = join(import.meta.dirname, "fetch-runner.ts");
  const { stdout } = await promisify(execFile)(program, [runner]);
  const { node, short, isShort } = JSON.parse(stdout);
  expect(short).toEqual(node);
  expect(node.temporary[1], "the requests of a redirect").toHaveLength(2);
  expect(isShort, "a plain call does not use Node's fetch").toBe(true);
});
