/*
 * What programs on several machines can do with common files, beyond reads and writes.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { layerOfHost } from "../../../kit/host-images.ts";
import { whyNoImages, writeImage } from "../../../kit/images.ts";
import { folderWith } from "../../targets/folder/scripts.ts";
import { runOf } from "../../targets/folder/single-runs.ts";
import { whyNotNative } from "../native.ts";

/** All lines run in the folder `work`, which has the program of shared-files.c. */
function folderOf(lines: readonly string[], driver: string): string {
  const volumes = [{ type: "bind", source: "work", target: "/work" }];
  const common = { image: "app:1", volumes, working_dir: "/work" };
  const services = lines.map((line, at) => [
    `s${at}`,
    { ...common, command: ["busybox", "sh", "-c", `${line}; sleep 999`] },
  ]);
  const folder = folderWith({
    "compose.json": JSON.stringify({ services: Object.fromEntries(services) }),
    "work/file": " ".repeat(64),
    singleton_driver_a: `cd $TEST_DIR/work; ${driver}`,
  });
  execFileSync("gcc", ["-o", join(folder, "work/use"), join(import.meta.dirname, "shared-files.c")]);
  writeImage(join(folder, "images"), "app:1", { layers: [layerOfHost(["/bin/busybox", "/usr/bin/sqlite3"])] });
  return folder;
}

const endOfFirst = (by: "kill" | "powerLoss") => [{ by, node: "s0", point: 1, atUs: 8_000_000, forMs: 5_000 }];
const lack = whyNotNative() ?? whyNoImages();

describe.skipIf(lack)(`common files${lack ? ` (${lack})` : ""}`, () => {
  test.for([
    ["flock", ["true"]],
    ["fcntl", []],
  ] as const)("a lock of %s excludes another machine until a kill", async ([call, others]) => {
    const folder = folderOf([`./use ${call} 999`, ...others], `echo waits; ./use ${call} 9; echo ends`);
    const { lines } = await runOf(folder, endOfFirst("kill"));
    expect(lines?.filter((it) => it !== "ends")).toEqual(["locked at 0", "waits", "locked at 8", "locked at 17"]);
  });

  test.for([0, 1])("SQLite in WAL mode loses no row at a power loss, with %i further services", async (count) => {
    const insert = (name: string) =>
      `for i in 1 2 3 4 5 6 7 8 9; do echo "insert into t values('${name}');"; sleep 1.1; done | sqlite3 -cmd '.timeout 9000' db`;
    const first = `[ -e db ] || { sqlite3 db 'pragma journal_mode=wal; create table t(a)'; ${insert("a")}; }`;
    const folder = folderOf(
      [first, ...new Array(count).fill(`sleep 1; ${insert("b")}`)],
      `${insert("c")}; sqlite3 db 'pragma integrity_check; select a, count(*) from t group by a'`,
    );
    const { lines } = await runOf(folder, endOfFirst("powerLoss"));
    expect(lines).toEqual(["wal", "ok", "a|8", ...new Array(count).fill("b|9"), "c|9"]);
  });

  test("inotify and a Unix socket work between services, and a command gets a message", async () => {
    const { lines, details } = await runOf(
      folderOf(["sleep 1; ./use serve", "./use watch; sleep 1; ./use call"], "./use call"),
    );
    expect(lines).toEqual(["created socket", "hello"]);
    expect(details).toMatch(/unknown .*on test calls s0 through a Unix socket/);
  });

  test("a semaphore between machines ends the run without a verdict", async () => {
    const { details } = await runOf(folderOf(["./use wait", "sleep 1; ./use post"], ""));
    expect(details).toMatch(/unknown .*on s1 uses a mutex or a semaphore in \/work\/file/);
  });
});
