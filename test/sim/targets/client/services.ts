/*
 * Small services with the bugs that the rules for programs find, and with their repairs. They use the plain calls of
 * etcd3, so that no library repairs anything for them.
 */
import { Etcd3, type IWatchResponse } from "etcd3";
import type { Program, Simulation } from "../../../../sim.ts";

const ttlSeconds = 60;
const key = (text: string): Buffer => Buffer.from(text);
const deadline = () => ({ deadline: Date.now() + 5_000 });
const nothing = (): undefined => undefined;

export type Service = (etcd: Etcd3, name: string, sleep: Simulation["sleep"]) => Promise<unknown>;

/** Runs each service as a process for 20 s, and heals. */
export const running =
  (...services: readonly Service[]): Program =>
  async ({ connect, spawn, sleep, heal }) => {
    for (const [position, service] of services.entries()) {
      spawn(`p${position + 1}`, ({ name }) => service(new Etcd3(connect()), name, sleep));
    }
    await sleep(20_000);
    await heal();
  };

/** Resolves to false if the member says that the lease has expired. */
async function renew(etcd: Etcd3, ID: string): Promise<boolean> {
  const stream = await etcd.leaseClient.leaseKeepAlive().catch(nothing);
  if (stream === undefined) return true;
  return new Promise((resolve) => {
    stream.on("data", ({ TTL }) => {
      stream.cancel();
      resolve(Number(TTL) > 0);
    });
    stream.on("error", () => resolve(true));
    stream.write({ ID });
  });
}

const grant = (etcd: Etcd3): Promise<string | undefined> =>
  etcd.leaseClient.leaseGrant({ TTL: ttlSeconds }, deadline()).then(({ ID }) => ID, nothing);

/** @param onExpiry what it does after the reply that its lease has expired */
export const registration =
  (onExpiry: "registers" | "stops" | "renews" | "reuses"): Service =>
  async (etcd, name, sleep) => {
    for (let lease = await grant(etcd); ; lease = onExpiry === "reuses" ? lease : await grant(etcd)) {
      await sleep(1_000);
      if (lease === undefined || !(await etcd.kv.put({ key: key(`svc/${name}`), lease }).catch(nothing))) continue;
      while ((await renew(etcd, lease)) || onExpiry === "renews") await sleep(4_000);
      if (onExpiry === "stops") return sleep(600_000);
    }
  };

/** Grants its lease again with the same id, and watches the keys of its rivals. */
export const withFixedLease =
  ({ writesAgain }: { readonly writesAgain: boolean }): Service =>
  async (etcd, name, sleep) => {
    const [ID, own] = [name.slice(1), `election/${name}`];
    await etcd.watch().prefix("election/").create();
    for (let hasWritten = false; ; await sleep(1_000)) {
      await etcd.leaseClient.leaseGrant({ ID, TTL: ttlSeconds }, deadline()).catch(nothing);
      const queued = etcd.if(own, "Version", "==", 0).then(etcd.put(own).value("").lease(ID));
      if ((writesAgain || !hasWritten) && !(await queued.commit().catch(nothing))) continue;
      hasWritten = true;
      while (await renew(etcd, ID)) await sleep(4_000);
    }
  };

export const writer: Service = async (etcd, _name, sleep) => {
  for (let count = 0; ; count++) {
    await etcd.kv.put({ key: key(`config/${count}`) }, deadline()).catch(nothing);
    await sleep(500);
  }
};

/** @param onEnd what it does when its watch ends */
export const follower =
  (onEnd: "lists" | "stops" | "continuesFromNow" | "repeatsRevision"): Service =>
  async (etcd, _name, sleep) => {
    const range = { key: key("config/"), range_end: key("config0") };
    for (let next = 0; ; await sleep(1_000)) {
      if (onEnd === "lists") {
        const list = await etcd.kv.range(range, deadline()).catch(nothing);
        if (list === undefined) continue;
        next = Number(list.header.revision) + 1;
      }
      const stream = await etcd.watchClient.watch().catch(nothing);
      if (stream === undefined) continue;
      stream.write({ create_request: { ...range, start_revision: onEnd === "continuesFromNow" ? 0 : next } });
      await new Promise((resolve) => {
        stream.on("error", resolve);
        stream.on("data", ({ events, canceled }: IWatchResponse) => {
          for (const { kv } of events) next = Number(kv.mod_revision) + 1;
          if (canceled) stream.cancel();
        });
      });
      if (onEnd === "stops") return sleep(600_000);
    }
  };

/** Opens a broken watch again. After a compaction it lists the range and opens a watch that nothing looks after. */
export const carelessAfterCompaction: Service = async (etcd, _name, sleep) => {
  const range = { key: key("config/"), range_end: key("config0") };
  let [next, wasCompacted] = [0, false];
  for (; ; await sleep(1_000)) {
    const isLast = wasCompacted;
    if (isLast) next = Number((await etcd.kv.range(range)).header.revision) + 1;
    const stream = await etcd.watchClient.watch().catch(nothing);
    if (stream === undefined) continue;
    stream.write({ create_request: { ...range, start_revision: next } });
    await new Promise((resolve) => {
      stream.on("error", resolve);
      stream.on("data", ({ events, canceled }: IWatchResponse) => {
        for (const { kv } of events) next = Number(kv.mod_revision) + 1;
        wasCompacted ||= canceled;
        if (canceled) stream.cancel();
      });
    });
    if (isLast) return sleep(600_000);
  }
};

interface Leading {
  readonly isFenced: boolean;
  /** The pause between two attempts to take the lock. */
  readonly everyMs?: number;
}

/** Returns the revision at which it has taken the lock "leader". */
async function claim(etcd: Etcd3, name: string, lease: string): Promise<string | undefined> {
  const ifFree = etcd.if("leader", "Create", "==", 0).then(etcd.put("leader").value(name).lease(lease));
  const taken = await ifFree.commit().catch(nothing);
  return taken?.succeeded ? taken.header.revision : undefined;
}

/** Takes the lock "leader", and writes "state" for as long as it believes that it holds it. */
export const leader =
  ({ isFenced, everyMs = 500 }: Leading): Service =>
  async (etcd, name, sleep) => {
    for (; ; await sleep(everyMs)) {
      const lease = await grant(etcd);
      const revision = lease && (await claim(etcd, name, lease));
      if (!lease || !revision) continue;
      do {
        await sleep(500);
        const write = etcd.put("state").value(name);
        const fenced = etcd.if("leader", "Create", "==", revision).then(write);
        await (isFenced ? fenced.commit() : write.exec()).catch(nothing);
      } while (await renew(etcd, lease));
    }
  };

/** Takes the lock "leader" for one write. It reads the lock just before, which is no fence. */
export const checksThenWrites: Service = async (etcd, name, sleep) => {
  for (; ; await sleep(100)) {
    const lease = await grant(etcd);
    if (lease === undefined || !(await claim(etcd, name, lease))) continue;
    await sleep(200);
    if ((await etcd.get("leader").string().catch(nothing)) === name) await etcd.put("state").value(name).exec();
    await etcd.leaseClient.leaseRevoke({ ID: lease }).catch(nothing);
  }
};

/** Repairs a key with a short lease, but not one with a long lease. */
export const withTwoLeases: Service = async (etcd, name, sleep) => {
  const keepShort = (): void => {
    const lease = etcd.lease(5).once("lost", keepShort);
    lease.put(`beats/${name}`).value("").exec().catch(nothing);
  };
  keepShort();
  await registration("stops")(etcd, name, sleep);
};

/** Takes the lock "leader", and renews its lease three times in a TTL without reading the reply. */
export const deafHolder: Service = async (etcd, name, sleep) => {
  for (; ; await sleep(500)) {
    const lease = await grant(etcd);
    if (lease === undefined || !(await claim(etcd, name, lease))) continue;
    for (; ; await sleep((ttlSeconds * 1_000) / 3)) await Promise.race([renew(etcd, lease), sleep(1_000)]);
  }
};

/** Has a key of its own and a watch only while it holds the lock "leader". */
export const controller: Service = async (etcd, name, sleep) => {
  for (; ; await sleep(500)) {
    const lease = await grant(etcd);
    if (lease === undefined || !(await claim(etcd, name, lease))) continue;
    await etcd.kv.put({ key: key(`active/${name}`), lease }).catch(nothing);
    const stream = await etcd.watchClient.watch().catch(nothing);
    stream?.on("data", nothing).on("error", nothing);
    stream?.write({ create_request: { key: key("jobs/"), range_end: key("jobs0") } });
    while (await renew(etcd, lease)) await sleep(4_000);
    stream?.cancel();
  }
};

/** Joins the queue of an election. Unless it is repaired, a candidate that is not the first waits on after its lease has expired. */
export const candidate =
  ({ isRepaired }: { readonly isRepaired: boolean }): Service =>
  async (etcd, _name, sleep) => {
    for (; ; await sleep(500)) {
      const lease = await grant(etcd);
      if (lease === undefined) continue;
      const own = `election/${BigInt(lease).toString(16)}`;
      const queued = etcd.if(own, "Create", "==", 0).then(etcd.put(own).value("").lease(lease));
      const entry = await queued.commit().catch(nothing);
      if (entry === undefined) continue;
      const isFirst = (await etcd.getAll().prefix("election/").count().catch(nothing)) === 1;
      while (await renew(etcd, lease)) await sleep(4_000);
      if (!isFirst && !isRepaired) return sleep(600_000);
    }
  };
