/*
 * The clients of the Lock and Election services, against our member.
 */

import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { BytesResult, CallSettings, Pending } from "../../../chaos/client/client.ts";
import { Contenders } from "../../../chaos/drill/load/contenders.ts";
import { LoadClient } from "../../../chaos/drill/load/load-client.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import type { Cluster } from "../../../index.ts";
import { startCluster } from "../../../index.ts";
import { waitMsMax } from "../../kit/wait-until.ts";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ timeoutMs: waitMsMax });
});
afterAll(() => cluster.close());

test.each(["lock", "election"] as const)("the %s service of a member breaks no rule in 20 turns", async (service) => {
  const stop = new AbortController();
  let turns = 0;
  class Client extends LoadClient {
    override callBytes(path: string, request: Uint8Array, settings?: CallSettings): Pending<BytesResult> {
      if (/Unlock|Resign/.test(path) && ++turns === 20) stop.abort();
      return super.callBytes(path, request, { ...settings, timeoutMs: waitMsMax });
    }
  }
  const client = new Client(cluster.member("m1").endpoint, undefined);
  onTestFinished(() => client.close());
  const world = { clients: [client], random: seededRandom("1"), nowMs: () => 0, signal: stop.signal };
  const { violations, judged } = await new Contenders({ service, clients: 6 }, world).run();
  expect(violations).toEqual([]);
  expect(judged).toBeGreaterThanOrEqual(20);
});
