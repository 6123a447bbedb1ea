/*
 * A leader election on npm's etcd3. The leader holds a lock, which is a key with a lease, and writes while it believes
 * that it leads. It can lose the lease without noticing, so each write needs a fence: a comparison with the lock.
 */
import { Etcd3 } from "etcd3";
import type { Program, Simulation } from "../../../../sim.ts";

export class StaleLeader extends Error {}

interface Election {
  readonly isFenced: boolean;
  readonly simulation: Simulation;
  /** Accepted writes. `term` is the revision at which the writer took the lock. */
  readonly writes: { readonly worker: string; readonly term: number; readonly revision: number }[];
}

async function lead(worker: string, etcd: Etcd3, { isFenced, simulation, writes }: Election): Promise<void> {
  const lease = etcd.lease(5);
  try {
    const taken = await etcd.if("leader", "Create", "==", 0).then(lease.put("leader").value(worker)).commit();
    const term = Number(taken.header.revision);
    while (taken.succeeded && !lease.revoked()) {
      const put = etcd.put("schedule").value(worker);
      const reply = await (isFenced ? etcd.if("leader", "Create", "==", term).then(put).commit() : put);
      if ("succeeded" in reply && !reply.succeeded) return;
      writes.push({ worker, term, revision: Number(reply.header.revision) });
      await simulation.sleep(1_000);
    }
  } finally {
    lease.release();
  }
}

/** The program returns the number of leaders that wrote. */
export const election =
  ({ isFenced, forMs = 30_000 }: { readonly isFenced: boolean; readonly forMs?: number }): Program<number> =>
  async (simulation) => {
    const writes: Election["writes"] = [];
    const work = async (worker: string): Promise<never> => {
      const etcd = new Etcd3(simulation.connect(worker));
      const pause = () => simulation.sleep(1_000);
      // A worker campaigns again after any error.
      for (;;) await lead(worker, etcd, { isFenced, simulation, writes }).then(pause, pause);
    };
    await Promise.race([work("alice"), work("bob"), simulation.sleep(forMs)]);
    for (const write of writes) {
      const newer = writes.find(({ term, revision }) => term > write.term && revision < write.revision);
      if (newer === undefined) continue;
      throw new StaleLeader(`${write.worker} wrote revision ${write.revision} after ${newer.worker} had taken over`);
    }
    return new Set(writes.map(({ term }) => term)).size;
  };
