/*
 * The thread that watches the members of etcd during a procedure. On a busy machine, one turn of the drill's own event loop
 * takes longer than the restart of a member.
 */
import { setTimeout as pause } from "node:timers/promises";
import { EtcdClient } from "../../../../client/client.ts";
import { AdminClient } from "../../../../cluster/admin-client.ts";
import type { Credentials } from "../../../../cluster/credentials.ts";
import { serve } from "../../../../cluster/thread.ts";
import { askStatus } from "../observe/status-probe.ts";
import { type Connection, MemberWatch, tickMs } from "./member-watch.ts";
import type { Absences } from "./quorum-losses.ts";

/** The time in which `begin` waits for the first answers. */
const beginTicksMax = 300;

let watches: readonly MemberWatch[] = [];
let timer: NodeJS.Timeout | undefined;

const api = {
  async begin(endpoints: readonly string[], credentials: Credentials): Promise<void> {
    const admin = new AdminClient(credentials);
    watches = endpoints.map((endpoint) => {
      const options = admin.clientOptionsOf(endpoint);
      return new MemberWatch(() => connectionOf(new EtcdClient(options)));
    });
    timer = setInterval(() => {
      for (const watch of watches) watch.tick(performance.now());
    }, tickMs);
    for (let left = beginTicksMax; left > 0 && !watches.every((it) => it.hasAnswered); left -= 1) await pause(tickMs);
  },
  /** In the order of the endpoints. All threads of a process have the same `performance.now()`. */
  end(): Absences[] {
    clearInterval(timer);
    return watches.map((watch) => watch.close(performance.now()));
  },
};
export type WatchApi = typeof api;

function connectionOf(client: EtcdClient): Connection {
  let cancel: (() => void) | undefined;
  return {
    get isConnected() {
      return client.isConnected;
    },
    ask() {
      const pending = askStatus(client);
      cancel = pending.cancel;
      return pending.result;
    },
    close() {
      cancel?.();
      client.close();
    },
  };
}

await serve(api);
