/*
 * A rule accuses a program only if a fault has caused the harm. These programs end their leases and watches on purpose.
 */
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { at, type Program, type ProgramFault, simulate } from "../../../../sim.ts";
import { failureOf } from "./kit.ts";
import { follower, type Service, writer } from "./services.ts";

const nothing = (): undefined => undefined;
const options = { checks: "all", ignore: ["situations"], recoverMs: 6_000, shrink: false, progress: false } as const;

const running =
  (...services: readonly Service[]): Program =>
  async ({ connect, spawn, sleep, heal }) => {
    for (const [position, service] of services.entries()) {
      spawn(`p${position + 1}`, ({ name }) => service(new Etcd3(connect()), name, sleep).then(() => sleep(600_000)));
    }
    await sleep(13_000);
    await heal();
  };

const shortPause: ProgramFault = { ...at(3_000).pause("follower"), forMs: 100 };
const away = (atMs: number, forMs: number): ProgramFault => ({
  atMs,
  fault: { fault: "disconnect", client: "p1" },
  forMs,
});

/** Renews its lease once, and then lets it expire. */
const login: Service = async (etcd, _name, sleep) => {
  const lease = etcd.lease(5, { autoKeepAlive: false }).on("lost", nothing);
  await lease.put("logins/alice").value("");
  await sleep(1_000);
  await lease.keepaliveOnce().catch(nothing);
};

/** Stops the renewal, as `Session.Orphan` of Go's client does. */
const coolDown: Service = async (etcd, _name, sleep) => {
  const lease = etcd.lease(5).on("lost", nothing);
  await lease.put("cooldown/backup").value("");
  await sleep(2_500);
  lease.release();
};

/** Renews a lease too rarely to keep it, and ignores the replies. */
const lateRenewals: Service = async (etcd, _name, sleep) => {
  const { ID } = await etcd.leaseClient.leaseGrant({ TTL: 2 });
  await etcd.put("hint").value("").lease(ID);
  for (; ; await sleep(4_000))
    (await etcd.leaseClient.leaseKeepAlive()).on("data", nothing).on("error", nothing).write({ ID });
};

/** Watches a prefix from now on for 4 s, so many times. */
const waits =
  (times: number): Service =>
  async (etcd, _name, sleep) => {
    for (let count = 0; count < times; count++) {
      const stream = await etcd.watchClient.watch();
      stream.on("data", nothing).on("error", nothing);
      stream.write({ create_request: { key: Buffer.from("config/"), range_end: Buffer.from("config0") } });
      await sleep(4_000);
      stream.cancel();
    }
  };

/** From 4 s on, it tries to create a lease that exists. */
const pollsByGrant: Service = async (etcd, _name, sleep) => {
  await sleep(4_000);
  for (; ; await sleep(500)) await etcd.leaseClient.leaseGrant({ ID: "7", TTL: 600 }).catch(nothing);
};

/** Writes after its lock has expired, because it never renews it. The second instance begins later. */
const outlivesLock: Service = async (etcd, name, sleep) => {
  if (name === "p2") await sleep(6_000);
  const { ID } = await etcd.leaseClient.leaseGrant({ TTL: 2 });
  await etcd.if("lock", "Create", "==", 0).then(etcd.put("lock").value(name).lease(ID)).commit();
  await sleep(name === "p1" ? 8_000 : 100);
  await etcd.put("state").value(name);
};

test.each<[string, Program, ProgramFault]>([
  ["a sliding expiry beside a short pause of a member", running(login), shortPause],
  ["a sliding expiry whose only renewal fails", running(login), away(500, 2_000)],
  ["a lease that is let go beside a short pause of a member", running(coolDown), shortPause],
  ["a lease that is let go while its client is away", running(coolDown), away(2_000, 2_000)],
  ["a wait on a prefix that ends while its client is away", running(waits(1)), away(3_000, 2_000)],
  ["a series of waits that never asks for earlier changes", running(waits(100), writer), away(1_000, 1_000)],
  ["a refusal by design that begins after the first fault", running(pollsByGrant), shortPause],
  [
    "a lock that expires far from any fault",
    running(outlivesLock, outlivesLock),
    { atMs: 7_000, fault: { fault: "compact" } },
  ],
])("%s is no finding", async (_name, program, fault) => {
  expect(await simulate({ ...options, faults: [fault] }, program)).toMatchObject([{ verdict: "holds", warnings: [] }]);
});

test("no run without faults excuses the renewals of an expired lease", async () => {
  const { message } = await failureOf({ ...options, faults: [away(500, 200)] }, running(lateRenewals));
  expect(message).toMatch(/^failure {2}expired-lease-renewed: p1 /);
});

test("a watch that ends by design does not hide the lost watch of another instance", async () => {
  const late: ProgramFault = { atMs: 3_000, fault: { fault: "disconnect", client: "p2" }, forMs: 2_000 };
  const { message } = await failureOf(
    { ...options, faults: [away(3_000, 2_000), late] },
    running(waits(1), follower("stops")),
  );
  expect(message).toMatch(/^failure {2}watch-lost: p2 /);
});

test("the run for the comparison does not make the faults that the program injects", async () => {
  const injecting =
    (service: Service): Program =>
    (simulation) => {
      setTimeout(() => simulation.inject({ fault: "disconnect", client: "p1" }, { forMs: 2_000 }), 3_000);
      return running(service)(simulation, undefined);
    };
  expect((await failureOf(options, injecting(follower("stops")))).message).toMatch(/^failure {2}watch-lost: p1 /);
  expect(await simulate(options, injecting(waits(1)))).toMatchObject([{ verdict: "holds" }]);
});

test("a write succeeds at once after heal(), although a full disk has raised an alarm", async () => {
  const faults = [{ ...at(1_000).fillDisk("n3"), forMs: 2_000 }];
  await simulate({ faults, shrink: false, progress: false }, async ({ connect, sleep, heal }) => {
    // A new client has no open circuit breaker.
    const put = () => new Etcd3(connect()).put("k").value("x".repeat(50_000)).exec();
    const errors: string[] = [];
    for (let count = 0; count < 10; count++) {
      await put().catch((error: unknown) => errors.push(String(error)));
      await sleep(400);
    }
    expect(errors.at(-1)).toContain("database space exceeded");
    await heal();
    await put();
  });
});
