/*
 * Shows each bug of the sync engine on real processes, without the simulator. The replica n1 pushes to n2 through a proxy.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { type PlantedBug, readBugs } from "../command/planted-bugs.ts";
import { bugsFolder, writeCopy } from "./copy.ts";

function replicaOf(folder: string, port: number, peers: string) {
  const directory = join(folder, `data-${port}`);
  const url = (key: string) => `http://127.0.0.1:${port}/keys/${key}`;
  let child: ChildProcess | undefined;
  const kill = async () => {
    if (child?.kill("SIGKILL")) await once(child, "exit");
  };
  const read = async (key: string) => (await fetch(url(key))).text();
  onTestFinished(kill);
  return {
    firstLog: join(directory, "log-1"),
    kill,
    read,
    async start(skewMs = 0) {
      const node = ["--import", join(import.meta.dirname, "preload.mjs"), join(folder, "main.ts")];
      const env = { SKEW_MS: String(skewMs), HOLD: directory };
      const args = [...node, "--port", String(port), "--dir", directory, "--peers", peers];
      const started = spawn(process.execPath, args, { env, stdio: ["ignore", "pipe", "ignore"] });
      child = started;
      await once(started.stdout, "data");
    },
    async write(key: string, body: string | null) {
      expect((await fetch(url(key), { method: body === null ? "DELETE" : "PUT", body })).status).toBe(204);
    },
    shows: (key: string, value: string) => waitUntil(async () => (await read(key)) === value, `${key} is ${value}`),
    /** Returns the function that lets the calls go on. */
    hold(call: "sync" | "datasync") {
      writeFileSync(`${directory}.${call}`, "");
      return () => rmSync(`${directory}.${call}`);
    },
  };
}

function linkOf({ from, to }: { from: number; to: number }) {
  const sockets: Socket[] = [];
  const link = {
    isCut: false,
    /** The link is cut when it is about to carry this text. */
    cutAt: undefined as string | undefined,
    heal() {
      for (const socket of sockets.splice(0)) socket.destroy();
      link.isCut = false;
      link.cutAt = undefined;
    },
  };
  const forward = (source: Socket, target: Socket) => {
    sockets.push(source);
    source.on("error", () => target.destroy()).on("close", () => target.destroy());
    source.on("data", (data) => {
      if (link.cutAt !== undefined && data.includes(link.cutAt)) link.isCut = true;
      if (!link.isCut) target.write(data);
    });
  };
  const proxy = createServer((client) => {
    const server = connect(to, "127.0.0.1");
    forward(client, server);
    forward(server, client);
  }).listen(from, "127.0.0.1");
  onTestFinished(() => {
    proxy.close();
    link.heal();
  });
  return link;
}

/** Both replicas begin with the value "old" in the key k. The clock of n1 is an hour ahead. */
async function startPair(bug?: PlantedBug) {
  const folder = temporaryFolder({ "package.json": '{ "type": "module" }' });
  writeCopy(folder, bug);
  const [first = 0, from = 0, to = 0] = await freePorts(3);
  const link = linkOf({ from, to });
  const [n1, n2] = [replicaOf(folder, first, `127.0.0.1:${from}`), replicaOf(folder, to, "")];
  await Promise.all([n1.start(3_600_000), n2.start()]);
  await n1.write("k", "old");
  await n2.shows("k", "old");
  return { n1, n2, link };
}

type Pair = Awaited<ReturnType<typeof startPair>>;

/** The feed is in order, so n2 gets no earlier change of n1 after this marker. */
async function finalValue({ n1, n2, link }: Pair): Promise<string> {
  link.heal();
  await n1.write("marker", "end");
  await n2.shows("marker", "end");
  return n2.read("k");
}

async function fillLog({ n1 }: Pair): Promise<void> {
  for (let count = 0; count < 40; count++) await n1.write("filler", String(count));
}

/** Each replaces the value "old" by an acknowledged write or delete, and returns the last value of the key. */
const reproductions: Record<string, (pair: Pair) => Promise<string>> = {
  async "clock-from-own-writes"({ n1, n2 }) {
    await n1.kill();
    await n2.kill();
    await n2.start();
    await n2.shows("k", "old");
    await n2.write("k", "new");
    return n2.read("k");
  },
  async "feed-ahead-of-disk"(pair) {
    const { n1, n2, link } = pair;
    const release = n1.hold("datasync");
    const unanswered = expect(n1.write("other", "unsynced")).rejects.toThrow();
    await waitUntil(() => readFileSync(n1.firstLog, "utf8").includes("unsynced"), "the write is in the log");
    await n2.shows("other", await n1.read("other"));
    await n1.kill();
    await unanswered;
    // A power loss tears the line that was not synced.
    truncateSync(n1.firstLog, readFileSync(n1.firstLog).indexOf("unsynced"));
    release();
    link.isCut = true;
    await n1.start();
    await n1.write("k", "new");
    return finalValue(pair);
  },
  async "log-switched-after-snapshot"(pair) {
    const { n1 } = pair;
    const release = n1.hold("sync");
    await fillLog(pair);
    await n1.write("k", "new");
    release();
    await waitUntil(() => !existsSync(n1.firstLog), "the compaction ends");
    await n1.kill();
    await n1.start();
    return n1.read("k");
  },
  async "resume-from-sent"(pair) {
    const { n1, link } = pair;
    link.cutAt = '"new"';
    await n1.write("k", "new");
    await waitUntil(() => link.isCut, "the batch is lost");
    return finalValue(pair);
  },
  async "snapshot-drops-tombstones"(pair) {
    const { n1, link } = pair;
    link.isCut = true;
    await n1.write("k", null);
    await fillLog(pair);
    await waitUntil(() => !existsSync(n1.firstLog), "the compaction ends");
    await n1.kill();
    await n1.start();
    return finalValue(pair);
  },
};

test.for(readBugs(bugsFolder))("an acknowledged change is lost only with the bug $name", async (bug) => {
  const reproduce = reproductions[bug.name];
  if (reproduce === undefined) throw new Error(`${bug.name} has no reproduction`);
  expect(await reproduce(await startPair())).toBe(bug.name === "snapshot-drops-tombstones" ? "" : "new");
  expect(await reproduce(await startPair(bug))).toBe("old");
});
