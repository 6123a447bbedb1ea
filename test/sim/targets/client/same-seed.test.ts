/*
 * Puts, gets, transactions, leases, locks and a watch through npm's `etcd3`, under faults.
 */
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { type Program, simulate } from "../../../../sim.ts";
import { repetitions } from "../../../kit/repetitions.ts";

/** Returns a log of everything that the program observed, with simulated times. */
const program: Program = async ({ connect, sleep }) => {
  const etcd = new Etcd3(connect());
  const log: string[] = [];
  const startMs = Date.now();
  const note = (text: string): void => void log.push(`${Date.now() - startMs} ms ${text}`);
  const attempt = (what: string, call: Promise<unknown>): Promise<void> =>
    call.then(
      (value) => note(`${what}: ${JSON.stringify(value)}`),
      (error: Error) => note(`${what}: ${error.name} ${error.message}`),
    );
  const watcher = await etcd.watch().prefix("job/").create();
  watcher.on("put", (pair) => note(`watch: ${pair.key} = ${pair.value} at revision ${pair.mod_revision}`));
  watcher.on("delete", (pair) => note(`watch: ${pair.key} deleted at revision ${pair.mod_revision}`));
  watcher.on("disconnected", (error) => note(`watch disconnected: ${error.message}`));
  watcher.on("error", (error) => note(`watch canceled: ${error.message}`));
  const lease = etcd.lease(5);
  lease.on("lost", (error) => note(`lease lost: ${error.message}`));
  await attempt("lease", lease.put("job/leased").value("here").exec());
  for (let round = 0; round < 8; round++) {
    const key = `job/${round % 3}`;
    await attempt(
      "put",
      etcd
        .put(key)
        .value(`${round} ${Math.random().toFixed(3)}`)
        .exec(),
    );
    await attempt("get", etcd.get(key).string());
    const lock = etcd.lock("mutex").ttl(3);
    await attempt(
      "lock",
      lock.do(() => sleep(100)),
    );
    const txn = etcd.if("job/1", "Version", ">", 1).then(etcd.delete().key("job/1")).else(etcd.get("job/1"));
    await attempt("txn", txn.commit());
    await sleep(4_000 * Math.random());
  }
  return log;
};

test("equal seeds give equal results and digests", async () => {
  const options = { seeds: repetitions({ short: 2, full: 3 }), members: 3, faults: "all" } as const;
  const first = await simulate(options, program);
  const second = await simulate(options, program);
  expect(first.map(({ result }) => result)).toEqual(second.map(({ result }) => result));
  expect(first.map(({ digest }) => digest)).toEqual(second.map(({ digest }) => digest));
  expect(new Set(first.map(({ digest }) => digest)).size, "different seeds differ").toBe(options.seeds);
});

test("the standard checks cover the calls of the program", async () => {
  const [run] = await simulate({ seeds: [3], faults: ["crashes"] }, program);
  expect(run?.checks.map(({ verdict }) => verdict)).not.toContain("violated");
  expect(run?.checks.find(({ name }) => name === "linearizable")?.judged).toBeGreaterThan(20);
  expect(run?.history.filter(({ type }) => type === "watchReply").length).toBeGreaterThan(5);
});
