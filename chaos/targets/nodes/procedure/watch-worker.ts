/*
 * The thread that watches the members of etcd during a procedure. On a busy machine, one turn of the drill's own event loop
 * takes longer than the restart of a member.
 */
import { setTimeout as pause } from "node:timers/promises";
import { assert, type MemberId } from "../../../../core/index.ts";
import { EtcdClient, type Pending } from "../../../client/client.ts";
import { AdminClient } from "../../../cluster/admin-client.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import type { Credentials } from "../../../cluster/credentials.ts";
import { serve } from "../../../cluster/thread.ts";
import { askMember, askStatus } from "../observe/status-probe.ts";
import { type Connection, MemberWatch, tickMs } from "./member-watch.ts";
import type { Absences } from "./quorum-losses.ts";

/** The time in which `begin` waits for the first answers. */
const beginTicksMax = 300;

/** By the name of the place. */
const watches = new Map<string, MemberWatch>();
let start:
  | { readonly admin: AdminClient; readonly nodes: readonly string[]; readonly timer: NodeJS.Timeout }
  | undefined;

const api = {
  /** @param endpoints by the name of the node */
  async begin(endpoints: ReadonlyMap<string, string>, credentials: Credentials): Promise<void> {
    const admin = new AdminClient(credentials);
    for (const [name, endpoint] of endpoints) {
      const options = admin.clientOptionsOf(endpoint);
      watches.set(name, new MemberWatch(() => connectionOf(new EtcdClient(options), askStatus)));
    }
    const timer = setInterval(() => {
      for (const watch of watches.values()) watch.tick(performance.now());
    }, tickMs);
    start = { admin, nodes: [...endpoints.keys()], timer };
    for (let left = beginTicksMax; left > 0 && !watches.values().every((it) => it.hasAnswered); left -= 1)
      await pause(tickMs);
  },
  /** Tries the URLs in turn, and stays with the first one at which the member answers. */
  add(place: string, memberId: MemberId, urls: readonly string[]): void {
    const all = urls.flatMap(optionsOf);
    let [turn, found] = [0, all.length === 1 ? all[0] : undefined];
    const connect = (): Connection => {
      const options = found ?? all[turn++ % all.length];
      assert(options !== undefined, "a watch has a URL");
      return connectionOf(new EtcdClient(options), (client) => {
        const pending = askMember(client, memberId);
        void pending.result.then((isAnswered) => {
          if (isAnswered) found = options;
        });
        return pending;
      });
    };
    if (all.length > 0) watches.set(place, new MemberWatch(connect));
  },
  /** All threads of a process have the same `performance.now()`. */
  end(): Map<string, Absences> {
    clearInterval(start?.timer);
    const all = [...watches].map(([place, watch]) => [place, watch.close(performance.now())] as const);
    return new Map(all.filter(([place]) => start?.nodes.includes(place) || watches.get(place)?.hasAnswered));
  },
};
export type WatchApi = typeof api;

/** A member can advertise a URL that is no endpoint. It then counts as unreachable. */
function optionsOf(url: string) {
  try {
    return start?.admin.clientOptionsOf(url) ?? [];
  } catch (error) {
    if (error instanceof OptionError) return [];
    throw error;
  }
}

function connectionOf(client: EtcdClient, ask: (client: EtcdClient) => Pending<boolean>): Connection {
  let cancel: (() => void) | undefined;
  return {
    get isConnected() {
      return client.isConnected;
    },
    ask() {
      const pending = ask(client);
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
