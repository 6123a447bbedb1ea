/*
 * The clients of the Lock and Election services, against our member and against servers that grant too much.
 */
import { expect, onTestFinished, test } from "vitest";
import type { BytesResult, CallSettings, Pending } from "../../../chaos/client/client.ts";
import { Contenders } from "../../../chaos/drill/load/contenders.ts";
import { LoadClient } from "../../../chaos/drill/load/load-client.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { startCluster } from "../../../index.ts";

const granted: BytesResult = { type: "bytes", bytes: new Uint8Array() };
type Change = (real: () => Promise<BytesResult>) => Promise<BytesResult>;
const unchanged: Change = (real) => real();
const withoutWaiting: Change = async () => granted;
/** As etcd 3.4.3 did. */
const ignoringTheLease: Change = async (real) => {
  const result = await real();
  return result.type === "status" && result.text.includes("session is expired") ? granted : result;
};

test.each([
  ["lock", "as it is", [], unchanged],
  ["election", "as it is", [], unchanged],
  ["election", "without waiting", ["two-holders"], withoutWaiting],
  ["lock", "ignoring the lease", ["granted-without-lease"], ignoringTheLease],
] as const)("the %s service, %s, breaks the rules %j", async (service, _how, rules, change) => {
  const cluster = await startCluster({ members: 1 });
  onTestFinished(() => cluster.close());
  let stop = new AbortController();
  let turns = 0;
  class Client extends LoadClient {
    override callBytes(path: string, request: Uint8Array, settings?: CallSettings): Pending<BytesResult> {
      const real = () => super.callBytes(path, request, settings).result;
      if (/Unlock|Resign/.test(path) && ++turns % 20 === 0) stop.abort();
      return { result: /Lock$|Campaign/.test(path) ? change(real) : real(), cancel: () => undefined };
    }
  }
  const client = new Client(cluster.member("m1").endpoint, undefined);
  onTestFinished(() => client.close());
  const random = seededRandom("1");
  // Whether a revoke falls into another client's turn depends on timing, so a broken server gets further rounds.
  for (let round = 0; ; round++) {
    stop = new AbortController();
    const world = { clients: [client], random: random.fork(`${round}`), nowMs: () => 0, signal: stop.signal };
    const { violations, judged } = await new Contenders({ service, clients: 6 }, world).run();
    if (violations.length < rules.length && round < 50) continue;
    expect([...new Set(violations.map(({ rule }) => rule))]).toEqual(rules);
    expect(judged).toBeGreaterThan(0);
    return;
  }
});

test("a grant that cannot be decoded is noted for the check of responses", async () => {
  const cluster = await startCluster({ members: 1 });
  onTestFinished(() => cluster.close());
  const stop = new AbortController();
  class Client extends LoadClient {
    override callBytes(path: string, request: Uint8Array, settings?: CallSettings): Pending<BytesResult> {
      if (!path.endsWith("Campaign")) return super.callBytes(path, request, settings);
      stop.abort();
      return { result: Promise.resolve({ type: "bytes", bytes: Uint8Array.of(0x47) }), cancel: () => undefined };
    }
  }
  const client = new Client(cluster.member("m1").endpoint, undefined);
  onTestFinished(() => client.close());
  const world = { clients: [client], random: seededRandom("1"), nowMs: () => 0, signal: stop.signal };
  await new Contenders({ service: "election", clients: 1 }, world).run();
  expect(client.malformed).toContain("the response to /v3electionpb.Election/Campaign cannot be decoded");
});
