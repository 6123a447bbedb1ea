/*
 * Fills the heap of a real member with small keys.
 */
import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import type { Request } from "../../../core/index.ts";
import { builtProgram } from "../../kit/build.ts";
import { startCluster } from "../../kit/real-members.ts";
import { deleteOf, putOf, rangeOf, txnOf } from "../../kit/requests.ts";

const keyOf = (number: number): string => `k/${String(number).padStart(33, "0")}`;

test("a member with a small heap raises NOSPACE, and still reads and deletes", async () => {
  const limit = 64;
  const shell = `NODE_OPTIONS=--max-old-space-size=${limit} exec "${process.execPath}" "${builtProgram}" etcd "$@"`;
  const cluster = await startCluster(1, [], { shell });
  onTestFinished(() => cluster.close());
  await cluster.ready();
  const client = new EtcdClient({ endpoint: cluster.endpoints });
  onTestFinished(() => client.close());
  const outcome = async (request: Request): Promise<string> => {
    const result = await client.call(request).result;
    return result.type === "reply" && result.reply.ok ? "ok" : JSON.stringify(result);
  };
  let keys = 0;
  let last = "ok";
  while (last === "ok") {
    last = await outcome(txnOf({ success: Array.from({ length: 128 }, () => putOf(keyOf(keys++), "0123456789")) }));
  }
  expect(last).toMatch(/noSpace|database space exceeded/);
  expect(keys).toBeGreaterThan(500 * limit);
  expect(cluster.members[0]?.log).toContain(`V8's heap limit (${limit} MiB)`);
  expect(cluster.members[0]?.log).toContain("little memory is left for keys");
  expect(await outcome(deleteOf(keyOf(0), keyOf(Math.floor(keys / 10))))).toBe("ok");
  expect(await outcome(rangeOf("k", "l", { limit: 100 }))).toBe("ok");
});
