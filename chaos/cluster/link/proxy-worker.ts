/*
 * The thread of a cluster's proxies. In the caller's thread they would stop whenever that thread blocks: the
 * `execSync("etcdctl put …")` of a test, a breakpoint or the page of another drill would cut all links.
 */

import type { Break, WaitingBreak } from "../../../reports/host/connections/breaks.ts";
import type { FaultOf } from "../../../scenarios/plan/faults/faults.ts";
import { fitsEnd } from "../../../scenarios/plan/faults/messages.ts";
import { seededRandom } from "../../member/random.ts";
import type { ProcessIdentity } from "../process/process-tree.ts";
import { serve } from "../thread.ts";
import { connectionOwner, type DialledConnection } from "./connection-owner.ts";
import type { Link } from "./links.ts";
import { type Address, LinkProxy } from "./proxy.ts";

interface Member {
  readonly name: string;
  readonly proxyPort: number;
  /** Set if only this member connects from that host. */
  readonly ownHost: string | undefined;
  /** undefined while the member is down. */
  process: ProcessIdentity | undefined;
}

const members: Member[] = [];
let random = seededRandom("proxies");
const proxy = new LinkProxy({ senderOf, random: { below: (bound) => random.below(bound) } });

function senderOf(dialled: DialledConnection): string | undefined {
  const byHost = members.find(({ ownHost }) => ownHost === dialled.localAddress.replace(/^::ffff:/, ""));
  if (byHost !== undefined) return byHost.name;
  // Members dial a peer that is down many times a second. Those connections fail, and the lookup is slow.
  const isUp = members.some(({ proxyPort, process }) => proxyPort === dialled.remotePort && process !== undefined);
  return isUp ? connectionOwner(dialled, members) : undefined;
}

/** By the number of the fault. */
const breaks = new Map<number, { readonly waiting: WaitingBreak<Link>; made?: { hit: Break; ends: Link } }>();

const api = {
  armBreak(id: number, fault: FaultOf<"breakConnection">): void {
    const waiting: WaitingBreak<Link> = {
      at: fault,
      fits: ({ from, to }) => fitsEnd(fault.from, from) && fitsEnd(fault.to, to),
      onBreak: (hit, ends) => void breaks.set(id, { waiting, made: { hit, ends } }),
    };
    breaks.set(id, { waiting });
    if (fault.point === "rareMessage") proxy.breaks.countTopics();
    proxy.breaks.arm(waiting);
  },
  /** Returns undefined if that fault has broken no connection so far. @param isLast it then waits no longer */
  madeBreak(id: number, isLast: boolean) {
    const found = breaks.get(id);
    if (isLast && found !== undefined) proxy.breaks.end(found.waiting);
    return found?.made;
  },
  seed(seed: number): void {
    random = seededRandom(String(seed));
  },
  /** Returns the port of the member's proxy. */
  async addMember(name: string, way: { readonly at: string; readonly to: Address }): Promise<number> {
    const proxyPort = await proxy.addMember(name, way);
    members.push({ name, proxyPort, process: undefined, ownHost: way.to.host === way.at ? undefined : way.to.host });
    return proxyPort;
  },
  noteProcess(name: string, process: ProcessIdentity | undefined): void {
    for (const member of members) if (member.name === name) member.process = process;
    // The process may have connected before its id arrived here.
    if (process !== undefined) proxy.closeUnknown();
  },
  addSender: proxy.addSender.bind(proxy),
  silence: proxy.silence.bind(proxy),
  stoppedChunks: () => proxy.stoppedChunks,
  apply: proxy.apply.bind(proxy),
};
export type Proxies = typeof api;

await serve(api);
