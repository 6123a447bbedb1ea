/*
 * A search finds a missing sync between data and its commit record, and raises no alarm if the sync is there.
 */
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { compiledC, whyNotNative } from "./native.ts";

const reason = whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

/** A failed sync would show the broken modes without any reordering, so only the correct mode meets one. */
const storeFile = (mode: string): string => `
  import { connect } from "node:net";
  const ask = (socket, line) =>
    new Promise((resolve, reject) => {
      let text = "";
      socket.removeAllListeners("data").removeAllListeners("close");
      socket.on("data", (bytes) => (text += bytes).endsWith("\\n") && resolve(text.match(/\\S+/g) ?? []));
      socket.on("close", () => reject(new Error("closed")));
      socket.write(line + "\\n", (error) => error && reject(error));
    });
  export default {
    nodes: 1,
    ports: ["tcp"],
    promises: ["durable"],
    except: ${JSON.stringify(mode === "barrier" ? {} : { failingDisk: "only barriers handle disk errors" })},
    start: ({ ports, directory }) => [import.meta.dirname + "/paged-lists", "${mode}", ports.tcp, directory + "/log"],
    connect: ({ host, ports }) =>
      new Promise((resolve, reject) => {
        const socket = connect(ports.tcp, host, () => resolve(socket)).on("error", reject);
      }),
    close: (socket) => socket.destroy(),
    append: async (socket, list, item) => void (await ask(socket, list + " " + item)),
    readAll: ask,
  };`;

function search(mode: string, runs: number) {
  const folder = temporaryFolder({ "store.mjs": storeFile(mode) });
  compiledC("paged-lists", folder);
  const options = `--search-runs ${runs} --no-keep-going --no-shrink --jobs 1 --drills 0`.split(" ");
  return printedBy(() => run(["sim", ...options, "--target", join(folder, "store.mjs"), "--out", join(folder, "out")]));
}

test.for(["root-only", "no-barrier"])("ten runs show the mistake %s", async (mode) => {
  const { code, stdout } = await search(mode, 10);
  expect(stdout).toContain("the counter names a page that is not on the disk");
  expect(code).toBe(1);
});

test("the correct server holds for 200 runs", async () => {
  const { code, stdout } = await search("barrier", 200);
  expect(stdout).toMatch(/holds +200 runs/);
  expect(code).toBe(0);
});
