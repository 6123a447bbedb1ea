// Hand-written schedules for the bugs that the simulator missed. Each loses an acknowledged write with its bug, and
// loses none without it. Usage: node witnesses.ts

import assert from "node:assert/strict";
import type { Bug, DiskRecord, Env, Message, Result } from "./replica.ts";
import { itemAt, Replica } from "./replica.ts";

type Machine = { replica: Replica; disk: DiskRecord[]; synced: number; syncs: (() => void)[]; timeOut: () => void };

function cluster(size: 3 | 5, bug: Bug | undefined) {
  const machines: Machine[] = [];
  const network: { to: number; message: Message }[] = [];
  const results = new Map<string, Result>();

  /** Starts a replica, or restarts it without its unsynced records. */
  function restart(id: number): void {
    const disk = machines[id]?.disk.slice(0, machines[id].synced) ?? [];
    const syncs: (() => void)[] = [];
    let clock = 0;
    let tick: () => void;
    const env: Env = {
      send: (to, message) => void network.push({ to, message }),
      reply: (client, reply) => void (reply.status === "ok" && results.set(client, reply.result)),
      setTimer: (_, callback) => {
        tick = callback;
      },
      now: () => clock,
      random: () => 0,
      append: (record) => void disk.push(record),
      sync: (done) => void syncs.push(done),
    };
    const timeOut = (): void => {
      clock += 1000;
      tick();
    };
    const replica = new Replica({ id, size, env, records: [...disk], bug });
    machines[id] = { replica, disk, synced: disk.length, syncs, timeOut };
  }

  /** Delivers messages among `ids` and finishes the syncs of `disks` until all is quiet. Other messages are lost. */
  function flow(ids: number[], disks: number[] = ids): void {
    while (network.length > 0 || disks.some((id) => itemAt(machines, id).syncs.length > 0)) {
      for (const { to, message } of network.splice(0)) {
        if (ids.includes(to) && ids.includes(message.from)) itemAt(machines, to).replica.receive(message);
      }
      for (const machine of disks.map((id) => itemAt(machines, id))) {
        if (machine.syncs.length > 0) machine.synced = machine.disk.length;
        for (const done of machine.syncs.splice(0)) done();
      }
    }
  }

  /** Lets the last of `ids` time out until it reaches a view of `primary`, and runs that view change. */
  function elect(primary: number, ids: number[], disks: number[] = ids): void {
    const machine = itemAt(machines, itemAt(ids, ids.length - 1));
    do {
      network.length = 0;
      machine.timeOut();
    } while (machine.replica.inspect().view % size !== primary);
    flow(ids, disks);
  }

  /** The client's name is the value. */
  function put(id: number, value: string): void {
    itemAt(machines, id).replica.request({ client: value, seq: 1, operation: { kind: "put", key: "k", value } });
  }

  function lost(value: string, primary: number, ids: number[]): boolean {
    const acknowledged = results.has(value);
    itemAt(machines, primary).replica.request({ client: "reader", seq: 1, operation: { kind: "get", key: "k" } });
    flow(ids);
    itemAt(machines, primary).timeOut(); // A heartbeat, for backups that had to catch up first.
    flow(ids);
    return acknowledged && results.has("reader") && results.get("reader") !== value;
  }

  const all = Array.from({ length: size }, (_, id) => id);
  all.forEach(restart);
  flow(all); // Replica 1 is now the primary.
  return { network, restart, flow, elect, put, lost };
}

const schedules: Record<string, (bug?: Bug) => boolean> = {
  b4(bug) {
    const c = cluster(5, bug);
    c.put(1, "dropped");
    c.flow([0, 1]);
    c.elect(2, [2, 3, 4]);
    c.elect(1, [1, 2, 3]);
    c.put(1, "v");
    c.flow([1, 2]);
    c.elect(3, [0, 4, 3]);
    return c.lost("v", 3, [0, 3, 4]);
  },
  b5(bug) {
    const c = cluster(3, bug);
    c.put(1, "v");
    c.network.push(...c.network);
    c.flow([1, 2], [1]);
    c.restart(2);
    c.elect(2, [2, 0]);
    return c.lost("v", 2, [0, 2]);
  },
  b11(bug) {
    const c = cluster(3, bug);
    c.elect(2, [2, 0], [2]);
    c.restart(0);
    c.put(1, "v");
    c.flow([0, 1]);
    return c.lost("v", 2, [0, 2]);
  },
};

for (const [bug, losesWrite] of Object.entries(schedules)) {
  assert.equal(losesWrite(bug as Bug), true, `${bug} should lose a write`);
  assert.equal(losesWrite(), false, `the correct protocol should survive the schedule of ${bug}`);
  console.log(`${bug}: loses an acknowledged write; the correct protocol does not`);
}
