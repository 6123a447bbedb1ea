/*
 * A scheduler keeps its lock in a key whose value is the time of its expiry, and takes over when that time has passed.
 * A clock that is ahead takes a lock that is still held. The repair lets etcd measure the time, with a lease.
 */
import { Etcd3 } from "etcd3";
import { type Example, forever } from "./example.ts";

/** Longer than the run, so the first holder must keep the lock. */
const holdSeconds = 20;

async function takeByClock(etcd: Etcd3): Promise<boolean> {
  const [held] = (await etcd.get("lock").exec()).kvs;
  if (held !== undefined && Number(held.value) > Date.now()) return false;
  const put = etcd.put("lock").value(Date.now() + holdSeconds * 1_000);
  return (
    await etcd
      .if("lock", "Mod", "==", held?.mod_revision ?? 0)
      .then(put)
      .commit()
  ).succeeded;
}

async function takeByLease(etcd: Etcd3): Promise<boolean> {
  const { ID } = await etcd.leaseClient.leaseGrant({ TTL: holdSeconds });
  return (await etcd.if("lock", "Create", "==", 0).then(etcd.put("lock").value("").lease(ID)).commit()).succeeded;
}

export const clockLock: Example = {
  error: /^the invariant "the lock is taken once" does not hold/,
  program:
    (isRepaired) =>
    async ({ connect, spawn, sleep, invariant }) => {
      let takings = 0;
      invariant("the lock is taken once", () => takings <= 1);
      for (const name of ["s1", "s2"]) {
        spawn(name, () => {
          const etcd = new Etcd3(connect());
          return forever(1_000, async () => {
            if (await (isRepaired ? takeByLease : takeByClock)(etcd)) takings += 1;
          });
        });
      }
      await sleep(15_000);
    },
};
