/*
 * The check `restarts`. After the first final reads, each node is killed and started, the leader first, and the final
 * reads are repeated under each new leader. Otherwise damage on the disk or in the state of a follower would stay unseen.
 */

import type { Violation } from "../../check/verdict.ts";
import { askAgainMs } from "../audited.ts";
import { sleep, type Work } from "../work.ts";
import { type Conclusion, conclusionOf, notTested } from "./conclusion.ts";
import type { AuditWorld, NodeCheck, Observer } from "./row.ts";

/** An election gets this many times `failoverMs`. A store without one keeps its leader. */
const electionFactor = 4;
/** How often the audit kills a restarted leader again, so that the remaining nodes can lead before their own restart. */
const depositionsMax = 2;

/** It judges each node that has become ready, or has used up its time. */
export const restarts: NodeCheck<"machines" | "server"> = {
  name: "restarts",
  meaning: "After all faults have ended, each node can be killed and restarted, and becomes ready in time.",
  needs: ["machines", "server"],
  isAudit: true,
  findsHangs: true,
  begin: (world) => new RestartAudit(world),
};

export class RestartAudit implements Observer {
  readonly #world: AuditWorld;
  readonly #restarted = new Set<number>();
  readonly #violations: Violation[] = [];
  #ready = 0;
  #depositions = 0;

  constructor(world: AuditWorld) {
    this.#world = world;
  }

  conclude(): Conclusion {
    if (!this.#world.server.survivesKills) return notTested("the server need not survive a kill");
    return conclusionOf({
      violations: this.#violations,
      judged: this.#ready + this.#violations.length,
      evidence: "each node was ready again after a restart",
      lack: "the run did not end with a cluster whose nodes all serve, or it was stuck earlier",
    });
  }

  /** Restarts nodes up to the next change of the leader. Returns them, unless further final reads can show nothing new. */
  *afterFinalReads(): Work<readonly string[]> {
    const { machines, server, isDamaged } = this.#world;
    // A damaged node may refuse to start, or to count for a majority.
    const isWhole = (name: string): boolean => machines.stateOf(name) === "running" && !isDamaged(name);
    const round = new Set<number>();
    while (server.survivesKills && machines.names.every(isWhole)) {
      const leader = yield* server.leader();
      const node = this.#nextNode(leader);
      // The state of a new leader is read before its restart, which may cure it.
      const isUnread = round.size > 0 && node === leader && !this.#restarted.has(node ?? -1);
      if (node === undefined || isUnread) break;
      const isRepeated = this.#restarted.has(node);
      round.add(node);
      if (!(yield* this.#restart(node, node === leader))) return [];
      if (isRepeated) this.#depositions += 1;
      else this.#ready += 1;
      if (node === leader && !isRepeated) break;
    }
    return [...round].flatMap((node) => machines.names[node] ?? []);
  }

  /** Returns undefined if all have restarted. */
  #nextNode(leader: number | undefined): number | undefined {
    const { machines, server } = this.#world;
    const node = [leader ?? 0, ...machines.names.keys()].find((each) => !this.#restarted.has(each));
    const mayDepose = leader !== undefined && server.needsOnlyMajority && this.#depositions < depositionsMax;
    return node !== undefined && mayDepose ? leader : node;
  }

  /** Returns whether the node is ready again. */
  *#restart(node: number, leads: boolean): Work<boolean> {
    const { machines, server, makeFault, nowMs, later, boundMs, missed, isRestarting } = this.#world;
    const member = machines.names[node] ?? "";
    this.#restarted.add(node);
    yield* makeFault({ fault: "kill", target: member, powerLoss: false });
    const electedMs = leads && server.needsOnlyMajority ? nowMs() + electionFactor * server.failoverMs : 0;
    while (nowMs() < electedMs && (yield* server.leader()) === undefined) yield* sleep(later, server.failoverMs >> 1);
    yield* makeFault({ fault: "restart", target: member });
    // The check `members-stay-up` reports a node that stays down.
    const mayServe = (): boolean => machines.stateOf(member) === "running" || isRestarting(member);
    for (const untilMs = nowMs() + boundMs; mayServe(); yield* sleep(later, askAgainMs)) {
      const reason = yield* server.whyNotReady(node);
      if (reason === undefined) return true;
      if (nowMs() < untilMs) continue;
      const text = `${member} was killed and started again after the healing, and is not ready after ${boundMs} ms: ${reason}`;
      this.#violations.push({ rule: "not-ready", text, calls: [], watches: [], member, atMs: nowMs(), isLate: true });
      yield* missed({
        rule: "not-ready",
        sinceMs: untilMs - boundMs,
        limitMs: boundMs,
        *attempt() {
          return (yield* server.whyNotReady(node)) === undefined;
        },
      });
      break;
    }
    return false;
  }
}
