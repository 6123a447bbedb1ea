import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";
import { authSequences } from "./auth-arbitraries.ts";
import { families, runCampaign } from "./campaign.ts";
import { Lane } from "./lane.ts";
import type { Plain } from "./messages.ts";
import type { Sequence, Step } from "./steps.ts";

/** Requests for each unit of a family's share: enough to cover every kind of request. `long.ts` runs many more. */
const requestsPerShare = 8;
const seed = 20_261_120;

const call = (method: string, request: Plain): Step => ({ do: "call", method, request });
const suite = whyNoStockEtcd === undefined ? describe : describe.skip;
const reason = whyNoStockEtcd === undefined ? "" : `: skipped, ${whyNoStockEtcd}`;

suite(`the simulated cluster, a Faultline process and a stock etcd give equal answers (seed ${seed})${reason}`, () => {
  let lane: Lane;
  beforeAll(async () => {
    lane = await Lane.start({ stock: stockEtcd.binary, members: 3, seed });
  });
  afterAll(() => lane?.close());

  test.each(families)("to sequences of family $name", async (family) => {
    const requests = requestsPerShare * family.share;
    const result = await runCampaign({ lane, seed, requests, families: [family] });
    expect(result.failure).toBeUndefined();
    expect(result.requests).toBeGreaterThanOrEqual(requests);
  });
});

suite(`leases that expire${reason}`, () => {
  test("delete their keys in one revision, notify watches and are unknown afterwards, on all three targets", async () => {
    const lane = await Lane.start({ stock: stockEtcd.binary, members: 3, seed });
    try {
      const put = (key: string, lease: number) => call("Put", { key, value: "v", lease });
      const sequence: Sequence = [
        [
          call("LeaseGrant", { ID: 21, TTL: 10 }),
          call("LeaseGrant", { ID: 22, TTL: 1_000 }),
          ...[put("b", 21), put("a", 21), put("c", 22), put("d", 21), put("d", 0)],
          { do: "watch", stream: 0, request: { key: "a", rangeEnd: "z", prevKv: true } },
          { do: "keepAlive", leases: [21, 22, 23] },
          { do: "pass", ms: 15_000 },
          call("Range", { key: "a", rangeEnd: "z" }),
          call("LeaseLeases", {}),
          { do: "keepAlive", leases: [21] },
          call("LeaseTimeToLive", { ID: 21, keys: true }),
          call("LeaseTimeToLive", { ID: 22, keys: true }),
          call("LeaseRevoke", { ID: 21 }),
          put("a", 21),
          call("LeaseGrant", { ID: 21, TTL: 1_000 }),
        ],
      ];
      expect((await lane.compare(sequence)).unexplained).toBeUndefined();
    } finally {
      await lane.close();
    }
  });
});

suite(`signed tokens${reason}`, () => {
  // test/core/auth/member.test.ts covers the calls that end a token.
  const keepsLogins = (step: Step) => step.do !== "call" || !["UserChangePassword", "UserDelete"].includes(step.method);
  // etcd 3.4 refuses an old token of root for a lease with keys, and 3.7 accepts it.
  const isRootRevoke = (step: Step) => step.do === "call" && step.method === "LeaseRevoke" && step.as === "root";
  const sequences = authSequences.map((sequence) =>
    sequence.map((steps) => steps.filter((step) => keepsLogins(step) && !isRootRevoke(step))),
  );

  test("get equal answers to the sequences of family auth", async () => {
    const jwtKey = join(temporaryFolder({ key: "a secret of at least thirty-two bytes" }), "key");
    const lane = await Lane.start({ stock: stockEtcd.binary, members: 3, seed, jwtKey });
    try {
      const result = await runCampaign({
        lane,
        seed,
        requests: 1_500,
        families: [{ name: "auth", share: 1, sequences }],
      });
      expect(result.failure).toBeUndefined();
    } finally {
      await lane.close();
    }
  });
});
