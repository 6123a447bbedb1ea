/*
 * A cache on npm's etcd3: it reads a prefix and watches it. When the watch is canceled because its next revision is
 * compacted, the cache must read the prefix again. The faulty version only watches again, and misses the changes between.
 */
import { deepStrictEqual } from "node:assert";
import { Etcd3 } from "etcd3";
import type { Program, Simulation } from "../../../../sim.ts";

class Cache {
  values: { [key: string]: string } = {};
  compactions = 0;
  readonly #etcd: Etcd3;
  /** The next revision to watch; "0": the next change. */
  #next = "0";

  constructor(etcd: Etcd3) {
    this.#etcd = etcd;
  }

  async load(): Promise<void> {
    const { kvs, header } = await this.#etcd.getAll().prefix("jobs/").exec();
    this.values = Object.fromEntries(kvs.map(({ key, value }) => [`${key}`, `${value}`]));
    this.#next = `${Number(header.revision) + 1}`;
  }

  /** Resolves when the watch is canceled. */
  async watch(): Promise<void> {
    const watcher = this.#etcd.watch().prefix("jobs/").startRevision(this.#next).watcher();
    watcher.on("put", ({ key, value, mod_revision }) => {
      this.values[`${key}`] = `${value}`;
      this.#next = `${Number(mod_revision) + 1}`;
    });
    // By itself etcd3 resumes after the revision of the last header, even if older events have not arrived.
    watcher.on("connecting", (request) => Object.assign(request, { start_revision: this.#next }));
    await new Promise((resolve) => watcher.on("error", resolve));
    this.compactions += 1;
    this.#next = "0";
  }
}

/** Repeats the call until it succeeds. */
export async function retry<Result>({ sleep }: Simulation, call: () => PromiseLike<Result>): Promise<Result> {
  for (;;) {
    const [settled] = await Promise.allSettled([call()]);
    if (settled.status === "fulfilled") return settled.value;
    await sleep(500);
  }
}

/** The program returns the number of compacted watches. */
export const cache =
  ({ reloads }: { readonly reloads: boolean }): Program<number> =>
  async (simulation) => {
    const { connect, sleep, heal } = simulation;
    const [cache, writer] = [new Cache(new Etcd3(connect("cache"))), new Etcd3(connect("writer"))];
    const follow = async (): Promise<never> => {
      for (let isFirst = true; ; isFirst = false) {
        if (isFirst || reloads) await retry(simulation, () => cache.load());
        await cache.watch();
        await sleep(100);
      }
    };
    const write = async (): Promise<void> => {
      for (let job = 0; job < 20; job++) {
        await retry(simulation, () => writer.put(`jobs/${job}`).value("ready"));
        await sleep(500);
      }
      await heal();
      // etcd3 waits up to 30 s before it watches again.
      await sleep(40_000);
    };
    await Promise.race([follow(), write()]);
    const stored = await writer.getAll().prefix("jobs/").strings();
    const missing = Object.keys(stored).filter((key) => !(key in cache.values));
    deepStrictEqual(cache.values, stored, `the cache misses ${missing.join(", ")}`);
    return cache.compactions;
  };
