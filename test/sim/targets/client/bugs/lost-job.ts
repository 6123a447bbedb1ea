/*
 * Workers take jobs from a queue. A worker deletes the job when it takes it, and keeps it in memory until it is done, so
 * a crash loses the job. The repair claims the job under a lease and deletes it together with the result.
 */
import { Etcd3 } from "etcd3";
import type { Simulation } from "../../../../../sim.ts";
import { type Example, forever, retried } from "./example.ts";

const jobs = Array.from({ length: 8 }, (_none, number) => `todo/${number}`);

async function takeAndWork(etcd: Etcd3, name: string, { sleep, log }: Simulation): Promise<void> {
  for (const job of await etcd.getAll().prefix("todo/").keys()) {
    // The note tells the worker, after a lost reply, that it has taken the job.
    const note = etcd.put(`taken/${job}`).value(name);
    await retried(() => etcd.if(job, "Create", ">", 0).then(etcd.delete().key(job), note).commit());
    if ((await retried(() => etcd.get(`taken/${job}`).string())) !== name) continue;
    log(`starts ${job}`);
    await sleep(300);
    await retried(() => etcd.put(`done/${job}`).value(name).exec());
  }
}

async function claimAndWork(etcd: Etcd3, name: string, { sleep }: Simulation): Promise<void> {
  const lease = etcd.lease(3).on("lost", () => {});
  try {
    for (const job of await etcd.getAll().prefix("todo/").keys()) {
      const claim = etcd
        .put(`claim/${job}`)
        .value(name)
        .lease(await lease.grant());
      const claimed = await etcd.if(`claim/${job}`, "Create", "==", 0).and(job, "Create", ">", 0).then(claim).commit();
      if (!claimed.succeeded) continue;
      await sleep(300);
      await etcd
        .if(job, "Create", ">", 0)
        .then(etcd.delete().key(job), etcd.put(`done/${job}`).value(name))
        .commit();
    }
  } finally {
    lease.release();
  }
}

export const lostJob: Example = {
  error: /^todo\/\d is lost/,
  options: {
    async setup({ connect }) {
      const etcd = new Etcd3(connect("producer"));
      for (const job of jobs) await etcd.put(job).value("");
    },
  },
  program: (isRepaired) => async (simulation) => {
    const { connect, spawn, sleep, heal } = simulation;
    for (const name of ["w1", "w2"]) {
      spawn(name, () => {
        const etcd = new Etcd3(connect());
        return forever(2_000, () => (isRepaired ? claimAndWork : takeAndWork)(etcd, name, simulation));
      });
    }
    await sleep(8_000);
    await heal();
    await sleep(20_000);
    const done = await new Etcd3(connect("test")).getAll().prefix("done/").keys();
    const lost = jobs.find((job) => !done.includes(`done/${job}`));
    if (lost !== undefined) throw new Error(`${lost} is lost`);
  },
};
