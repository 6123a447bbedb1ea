/*
 * A real member with an old copy of its data directory and a wrong clock: its new incarnation is lower than one that
 * the other members know.
 */

import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { putOf } from "../../kit/requests.ts";
import { replyOf } from "./reply.ts";

let cluster: RealCluster | undefined;
let client: EtcdClient | undefined;
afterEach(async () => {
  client?.close();
  await cluster?.close();
});

const put = async (key: string): Promise<string> => (await replyOf(client, putOf(key, "any"))).answer.type;

const startNumber = (identity: string): number => JSON.parse(readFileSync(identity, "utf8")).incarnation;

test("a member with a lower incarnation than before restarts by itself and counts for quorums", async () => {
  cluster = await startCluster(3);
  await cluster.ready();
  const [first, second, third] = cluster.members;
  if (first === undefined || second === undefined || third === undefined) throw new Error("three members");
  const [port] = cluster.clientPorts;
  client = new EtcdClient({ endpoint: `127.0.0.1:${port}` });
  await third.end("SIGKILL");
  const home = join(cluster.directory, "m3");
  const copy = `${home}.copy`;
  cpSync(home, copy, { recursive: true });
  // As if the member had started while its clock was far in the future.
  const identity = join(home, "member", "identity.json");
  const farNumber = 2 ** 52;
  writeFileSync(identity, JSON.stringify({ ...JSON.parse(readFileSync(identity, "utf8")), incarnation: farNumber }));
  third.start();
  await third.logged("serving client traffic insecurely", 2);
  expect(await put("while it is there")).toBe("put");
  const farStart = startNumber(identity);
  expect(farStart).toBeGreaterThan(farNumber);
  await third.end("SIGKILL");
  rmSync(home, { recursive: true });
  cpSync(copy, home, { recursive: true });
  third.start();
  await third.logged("restarting: other members know a later incarnation of this member");
  await third.logged("serving client traffic insecurely", 3);
  expect(startNumber(identity)).toBeGreaterThan(farStart);
  expect(third.log.split("restarting: ")).toHaveLength(2);
  // The member is needed for a quorum now. With an incarnation from its own clock the leader would ignore it.
  await second.end("SIGTERM");
  expect(await put("while it is needed")).toBe("put");
  expect(await third.end("SIGTERM")).toEqual({ exitCode: null, signal: "SIGTERM" });
});
