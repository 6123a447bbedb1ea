/*
 * Workers take a lock and append to a ledger outside etcd. A worker checks its lease before it writes, but it can be
 * paused after the check. The repair is a fence: the ledger refuses a token that is older than one it has seen.
 */
import { Etcd3 } from "etcd3";
import { type Example, forever } from "./example.ts";

export const pausedWorker: Example = {
  error: /^the invariant "the ledger's tokens never go back" does not hold/,
  program:
    (isRepaired) =>
    async ({ connect, spawn, sleep, log, invariant }) => {
      const tokens: number[] = [];
      invariant("the ledger's tokens never go back", () => (tokens.at(-1) ?? 0) >= (tokens.at(-2) ?? 0));
      const work = async (etcd: Etcd3): Promise<void> => {
        const lease = etcd.lease(5).on("lost", () => {});
        try {
          const taken = await etcd.if("lock", "Create", "==", 0).then(lease.put("lock").value("")).commit();
          const token = Number(taken.header.revision);
          if (!taken.succeeded || lease.revoked()) return;
          log(`has the lock with token ${token}`);
          await sleep(200);
          if (isRepaired && token < (tokens.at(-1) ?? 0)) return;
          tokens.push(token);
          log(`writes with token ${token}`);
        } finally {
          await lease.revoke();
        }
      };
      for (const name of ["w1", "w2"]) {
        spawn(name, () => {
          const etcd = new Etcd3(connect());
          return forever(700, () => work(etcd));
        });
      }
      await sleep(30_000);
    },
};
