/*
 * Real members with a flipped bit in the middle of the log.
 */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { plainRange } from "../../../chaos/client/plain-range.ts";
import { type Request, utf8Decode, utf8Encode } from "../../../core/index.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { putOf } from "../../kit/requests.ts";
import { waitMsMax } from "../../kit/wait-until.ts";
import { replyOf } from "./reply.ts";

const clusters: RealCluster[] = [];
const clients: EtcdClient[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  for (const cluster of clusters.splice(0)) await cluster.close();
});

async function start(
  size: number,
  flags: readonly string[] = [],
): Promise<{ readonly cluster: RealCluster; readonly at: readonly EtcdClient[] }> {
  const cluster = await startCluster(size, flags);
  clusters.push(cluster);
  await cluster.ready();
  const at = cluster.clientPorts.map((port) => new EtcdClient({ endpoint: `127.0.0.1:${port}` }));
  clients.push(...at);
  return { cluster, at };
}

async function ask(client: EtcdClient | undefined, request: Request) {
  const result = await client?.call(request, { timeoutMs: waitMsMax }).result;
  if (result?.type !== "reply") throw new Error(`${request.type}: ${JSON.stringify(result)}`);
  return result.reply.answer;
}

/** Returns what a member itself stores under the keys. */
async function heldBy(client: EtcdClient | undefined, keys: readonly string[]): Promise<string[]> {
  const held: string[] = [];
  for (const key of keys) {
    const answer = await ask(client, {
      ...plainRange,
      key: utf8Encode(key),
      serializable: true,
    });
    held.push(answer.type === "range" ? utf8Decode(answer.keyValues[0]?.value ?? new Uint8Array()) : "");
  }
  return held;
}

/** Flips one bit at the newest occurrence of the text in the log. */
function flipBitAt(dataDirectory: string, text: string): void {
  const directory = join(dataDirectory, "member", "wal");
  for (const name of readdirSync(directory)) {
    const bytes = readFileSync(join(directory, name));
    const place = bytes.lastIndexOf(text);
    if (place < 0) continue;
    bytes[place] = (bytes[place] ?? 0) ^ 4;
    writeFileSync(join(directory, name), bytes);
    return;
  }
  throw new Error(`"${text}" is not in the log`);
}

const keys = Array.from({ length: 30 }, (_, position) => `key-${position}`);

describe("a bit flips in the middle of the log", () => {
  test("a damaged member gets the missing entries from the others and then counts for quorums again", async () => {
    // The second member has applied each write when it answers, but only its log holds them.
    const { cluster, at } = await start(3, ["--backend-batch-interval=1h"]);
    for (const key of keys) await replyOf(at[1], putOf(key, `first ${key}.`));
    const [, second, third] = cluster.members;
    if (second === undefined || third === undefined) throw new Error("three members");
    await second.end("SIGKILL");
    flipBitAt(join(cluster.directory, "m2"), "first key-10.");
    // The other members continue, with a new leader if necessary.
    for (const key of keys) await replyOf(at[0], putOf(key, `second ${key}.`));
    second.start();
    await second.logged("the disk damaged it");
    await second.logged("this member has recovered its lost state and counts towards a quorum again");
    expect(second.log).toMatch(/among them entries \d+ to \d+: it keeps entries up to \d+/);
    expect(readdirSync(join(cluster.directory, "m2", "member", "wal-damaged"))).toHaveLength(1);
    await second.logged("serving client traffic insecurely", 2);
    // The damaged member is needed for a quorum now.
    await third.end("SIGKILL");
    await replyOf(at[1], putOf("after", "all"));
    expect(await heldBy(at[1], [...keys, "after"])).toEqual([...keys.map((key) => `second ${key}.`), "all"]);
    // The damage is repaired: the member starts normally.
    await second.end("SIGTERM");
    second.start();
    third.start();
    await second.logged("serving client traffic insecurely", 3);
    expect(second.log.split("the disk damaged it")).toHaveLength(2);
  });

  test("a damaged sole member refuses to start, names a remedy, and changes nothing", async () => {
    const { cluster, at } = await start(1);
    for (const key of keys) await ask(at[0], putOf(key, `first ${key}.`));
    const [member] = cluster.members;
    if (member === undefined) throw new Error("one member");
    await member.end("SIGKILL");
    flipBitAt(join(cluster.directory, "m1"), "first key-10.");
    const wal = join(cluster.directory, "m1", "member", "wal");
    const contents = (): string[] =>
      readdirSync(wal).map((name) => `${name} ${readFileSync(join(wal, name), "latin1")}`);
    const before = contents();
    member.start();
    expect(await member.ended()).toEqual({ exitCode: 1, signal: null });
    expect(member.log).toContain("the disk damaged it. No other voter is known that could send the missing entries.");
    expect(contents()).toEqual(before);
  });
});
