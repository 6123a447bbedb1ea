/*
 * The clients of the Lock and Election services, against servers that exist only here and grant too much.
 */
import { expect, onTestFinished, test } from "vitest";
import { type BytesResult, EtcdClient, type Pending } from "../../../chaos/client/client.ts";
import { Contenders } from "../../../chaos/drill/load/contenders.ts";
import type { Random } from "../../../core/index.ts";

const granted: BytesResult = { type: "bytes", bytes: new Uint8Array() };
const expired: BytesResult = { type: "status", code: "UNKNOWN", text: "mutex: session is expired" };

/**
 * The first client holds its turn for the longest time. The second one takes the shortest, and gives up a lock at once.
 * Their timers begin together and fire in order, because the server needs no time.
 */
function randomOf(name: string): Random {
  const below = (bound: number): number => (name === "contender/0" ? bound - 1 : 0);
  return { below, nextUint32: () => 0, fork: randomOf };
}

/** Lets each of two clients ask for one turn. `later` gets a promise for the first revocation of a lease. */
async function contend(
  service: "lock" | "election",
  answers: { readonly first: BytesResult; readonly later: (revoked: Promise<void>) => Promise<BytesResult> },
) {
  const [stop, revoking] = [new AbortController(), new AbortController()];
  const revoked = new Promise<void>((resolve) => revoking.signal.addEventListener("abort", () => resolve()));
  class Client extends EtcdClient {
    override callBytes(path: string): Pending<BytesResult> {
      return { result: this.#answerTo(path), cancel: () => undefined };
    }
    async #answerTo(path: string): Promise<BytesResult> {
      if (path.endsWith("LeaseRevoke")) revoking.abort();
      if (!/Lock$|Campaign$/.test(path)) return granted;
      if (stop.signal.aborted) return answers.later(revoked);
      stop.abort();
      return answers.first;
    }
  }
  const client = new Client({ endpoint: "127.0.0.1:1" });
  onTestFinished(() => client.close());
  const world = { clients: [client], random: randomOf(""), nowMs: () => 0, signal: stop.signal };
  const { violations, judged } = await new Contenders({ service, clients: 2 }, world).run();
  return { rules: violations.map(({ rule }) => rule), judged, malformed: client.malformed };
}

test("an election that does not wait has two holders", async () => {
  const result = await contend("election", { first: granted, later: async () => granted });
  expect(result).toMatchObject({ rules: ["two-holders"], judged: 2 });
});

test.each([
  ["refuses a call whose lease has ended", expired, []],
  ["grants it, as etcd 3.4.3 did,", granted, ["granted-without-lease"]],
])("a lock service that %s breaks the expected rules", async (_how, answer, rules) => {
  const result = await contend("lock", { first: granted, later: (revoked) => revoked.then(() => answer) });
  expect(result).toMatchObject({ rules, judged: 1 });
});

test("a grant that cannot be decoded is noted for the check of responses", async () => {
  const first: BytesResult = { type: "bytes", bytes: Uint8Array.of(0x47) };
  const { malformed } = await contend("election", { first, later: async () => expired });
  expect(malformed).toContain("the response to /v3electionpb.Election/Campaign cannot be decoded");
});
