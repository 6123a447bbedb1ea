import { appendFileSync, renameSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { GrowingFiles, pathsMatching } from "../../../chaos/drill/members/growing-files.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test.for<[string, (path: string) => void, string]>([
  ["stays as it is", () => undefined, ""],
  ["grows", (path) => appendFileSync(path, "new\n"), "new\n"],
  ["is renamed", (path) => renameSync(path, `${path}.1`), ""],
  ["is replaced by a shorter text", (path) => writeFileSync(path, "a\n"), "a\n"],
  ["is replaced by a longer text", (path) => writeFileSync(path, "longer\n"), "longer\n"],
  ["is replaced by the same text", (path) => writeFileSync(path, "old\n"), "old\n"],
])("only the new bytes are read of a log that %s", async ([, change, expected]) => {
  const [path, files] = [join(temporaryFolder({ log: "old\n" }), "log"), new GrowingFiles()];
  utimesSync(path, 1, 1);
  await files.skip([path]);
  change(path);
  const growths = await files.read(await pathsMatching(`${path}*`));
  expect(Buffer.concat(growths.map(({ bytes }) => bytes)).toString()).toBe(expected);
});
