/*
 * The check `majority`: connected nodes that no fault disturbs take writes, also before the healing. The audit writes
 * when they have had some time. While that fails, the next fault waits, because it could cure the cluster by chance. After
 * each round it writes once more for each follower, with a majority that needs that follower.
 */

import type { Violation } from "../../check/verdict.ts";
import type { Untested } from "../../verdict/untested.ts";
import { askAgainMs, takesWrite } from "../audited.ts";
import { Signal, sleep, type Work, waitFor } from "../work.ts";
import { calmNodesOf } from "./calm-nodes.ts";
import { type Conclusion, conclusionOf, notTested } from "./conclusion.ts";
import type { AuditWorld, NodeCheck, Observer, RunEnd } from "./row.ts";

/** Without its part `failover`, it writes only while all nodes are connected. */
export const majority: NodeCheck<"machines" | "server"> = {
  name: "majority",
  meaning: "The cluster accepts writes whenever enough of its nodes are connected and free of faults.",
  parts: { failover: "A majority of each group accepts writes while the other nodes are unreachable." },
  needs: ["machines", "server"],
  isAudit: true,
  findsHangs: true,
  begin(world) {
    const { whyNoWrite } = world.server;
    return whyNoWrite === undefined ? new MajorityAudit(world) : { conclude: () => notTested(whyNoWrite) };
  },
};

/** A time in which these nodes must take a write. */
interface Period {
  readonly nodes: readonly string[];
  readonly sinceMs: number;
  /** False: the period has ended. */
  readonly isCalm: () => boolean;
  /** The nodes that the audit itself has paused. If there are any, the first of `nodes` is the leader. */
  readonly paused: readonly string[];
}

export class MajorityAudit implements Observer {
  readonly #world: AuditWorld;
  /** The number of faults that have begun, and of those that are still being made. */
  readonly #faults = { begun: 0, open: 0 };
  /** Set while the writes fail or hang. */
  #stuck: Signal | undefined;
  #violation: Violation | undefined;
  /** Set once the client has called a node that was away. From then on, the check writes only with all nodes. */
  #gap: Untested | undefined;
  /** The periods in which a write has succeeded. */
  readonly #passed: Period[] = [];
  #isOver = false;
  #hasNeededFollowers = false;

  constructor(world: AuditWorld) {
    this.#world = world;
  }

  conclude({ history }: Pick<RunEnd, "history">): Conclusion {
    const conclusion = conclusionOf({
      violations: this.#violation === undefined ? [] : [this.#violation],
      judged: this.#passed.length + Number(this.#violation !== undefined),
      evidence: `connected nodes took a write in each of ${this.#passed.length} periods without a fault`,
      lack: "no period between two faults was long enough for a write",
    });
    if (this.#gap !== undefined) return { ...conclusion, gaps: [this.#gap] };
    if (!this.#world.server.needsOnlyMajority || conclusion.type === "violated") return conclusion;
    if (this.#passed.some((period) => lacksLeader(period, history))) return { ...conclusion, parts: ["failover"] };
    const reason = "no leader was away long enough for the check majority to demand a write without it";
    return { ...conclusion, gaps: [{ kind: "check", name: "failover", reason }] };
  }

  /** Waits while the writes fail. Returns false if they have failed for the whole time limit. */
  *mayGoOn(): Work<boolean> {
    const stuck = this.#stuck;
    if (stuck !== undefined) yield* waitFor((done) => stuck.listen(done));
    return this.#violation === undefined;
  }

  /** Each fault and repair ends one period, and begins the next. */
  *aroundFault(making: Work): Work {
    const faults = this.#faults;
    faults.begun += 1;
    faults.open += 1;
    yield* making;
    faults.open -= 1;
    if (faults.open === 0) this.#world.launch(this.#audit(faults.begun));
  }

  *atCheckpoint(): Work {
    // The following pauses count as a fault, so they end the period since the healing.
    this.#faults.begun += 1;
    yield* this.#needEachFollower();
    // The end of the run repeats this step.
    this.#hasNeededFollowers = false;
  }

  /** The healing begins, after which the check `progress` takes over. */
  beforeHealing(): void {
    this.#isOver = true;
  }

  *afterFinalReads(): Work<readonly string[]> {
    yield* this.#needEachFollower();
    return [];
  }

  /**
   * A follower that stays behind still passes calls on to the leader, so clients miss it
   * only when the other followers are away. The history does not record these pauses, and they cause no election.
   */
  *#needEachFollower(): Work {
    const { server, machines, nowMs } = this.#world;
    const { names } = machines;
    const isWhole = calmNodesOf(this.#world.outcomes(), this.#world).length === names.length;
    if (this.#hasNeededFollowers || !isWhole || !server.needsOnlyMajority || !server.survivesPauses) return;
    this.#hasNeededFollowers = true;
    const leader = names[(yield* server.leader()) ?? -1];
    if (leader === undefined) return;
    for (const nodes of smallestMajoritiesOf(leader, this.#world)) {
      if (this.#violation !== undefined) return;
      const paused = names.filter((name) => !nodes.includes(name) && machines.pause(name));
      const isCalm = (): boolean => nodes.every((name) => machines.stateOf(name) === "running");
      yield* this.#write({ nodes, sinceMs: nowMs(), isCalm, paused });
      for (const name of paused) machines.resume(name);
    }
  }

  *#audit(period: number): Work {
    const { server, nowMs, later } = this.#world;
    const sinceMs = nowMs();
    const goesOn = (): boolean => period === this.#faults.begun && !this.#isOver && this.#violation === undefined;
    yield* sleep(later, 2 * server.failoverMs);
    const nodes = goesOn() ? calmNodesOf(this.#world.outcomes(), this.#world) : [];
    // A stall or an operation may begin later than its turn, and a node may end because of an earlier fault.
    const isCalm = (): boolean => goesOn() && calmNodesOf(this.#world.outcomes(), this.#world).length === nodes.length;
    yield* this.#write({ nodes, sinceMs, isCalm, paused: [] });
  }

  *#write(period: Period): Work {
    const { server, machines, nowMs, later, boundMs } = this.#world;
    const writers = server.writersAmong(period.nodes);
    if (writers.length === 0 || (this.#gap !== undefined && period.nodes.length < machines.names.length)) return;
    const stuck = new Signal();
    // Writes that hang would fail too late to hold the next fault back.
    later(server.failoverMs, () => {
      if (!stuck.isAborted && period.isCalm()) this.#stuck = stuck;
    });
    for (let turn = 0; period.isCalm(); turn++) {
      const error = yield* server.writeAt(machines.names.indexOf(writers[turn % writers.length] ?? ""));
      if (!period.isCalm()) break;
      if (error === undefined || nowMs() > period.sinceMs + boundMs) {
        if (error === undefined) this.#passed.push(period);
        else yield* this.#blame(period, error);
        break;
      }
      if (turn + 1 < writers.length) continue;
      this.#stuck = stuck;
      yield* sleep(later, askAgainMs);
    }
    if (this.#stuck === stuck) this.#stuck = undefined;
    stuck.abort();
  }

  *#blame(period: Period, error: string): Work {
    const { server, machines, boundMs: limitMs, missed } = this.#world;
    const violation = violationOf(period, error, this.#world);
    const writers = server.writersAmong(period.nodes);
    if (yield* callsAbsentNode(period.nodes, this.#world)) {
      this.#gap = detourGap;
      return;
    }
    this.#violation = violation;
    const positions = writers.map((name) => machines.names.indexOf(name));
    yield* missed({
      rule: violation.rule,
      sinceMs: period.sinceMs,
      limitMs,
      attempt: () => takesWrite(server, positions),
    });
  }
}

/** Whether the last node that had claimed to lead was away in that period. */
function lacksLeader({ nodes, sinceMs }: Period, history: RunEnd["history"]): boolean {
  const claims = history.filter((event) => event.type === "role").filter(({ role }) => role === "leader");
  const last = claims.findLast(({ atMs }) => atMs <= sinceMs);
  return last !== undefined && !nodes.includes(last.member);
}

/** What a run lists in place of a violation, if the client is to blame. */
export const detourGap: Untested = {
  kind: "check",
  name: "failover",
  reason:
    "a write went to a node that was paused, down or cut off, so its failure says nothing about the server; let the client of connect(node) call that node first",
  isLasting: true,
};

/**
 * Whether a write at one of these nodes goes to an absent one before its own node has answered. A client that tries n1,
 * n2 and n3 in turn waits for a paused n2, although the leader n3 would take the write.
 */
export function* callsAbsentNode(
  present: readonly string[],
  { server, machines: { names } }: Pick<AuditWorld, "server" | "machines">,
): Work<boolean> {
  if (server.detoursOf === undefined || present.length === names.length) return false;
  for (const name of server.writersAmong(present)) {
    if ((yield* server.detoursOf(names.indexOf(name))).some((other) => !present.includes(other))) return true;
  }
  return false;
}

/** Returns majorities that begin with the leader and need all their nodes. Each follower is in at least one of them. */
function smallestMajoritiesOf(leader: string, { server, machines: { names } }: AuditWorld): (readonly string[])[] {
  const majorities: (readonly string[])[] = [];
  const isTried = (name: string): boolean => majorities.some((nodes) => nodes.includes(name));
  const followers = names.filter((name) => name !== leader);
  for (const needed of followers) {
    if (isTried(needed)) continue;
    let nodes = [leader, ...followers];
    for (const spare of [...followers.filter(isTried), ...followers].filter((name) => name !== needed)) {
      const fewer = nodes.filter((name) => name !== spare);
      if (server.writersAmong(fewer).length > 0) nodes = fewer;
    }
    if (nodes.length < names.length) majorities.push(nodes);
  }
  return majorities;
}

function violationOf({ nodes, sinceMs, paused }: Period, error: string, world: AuditWorld): Violation {
  const others = world.machines.names.filter((name) => !nodes.includes(name));
  const remedy = others.length === 0 ? undefined : world.server.remedyWithout?.(others);
  const [leader, ...followers] = nodes;
  const suspects = `so ${followers.join(" or ")} does not help the leader ${leader} to commit`;
  const pause = paused.length === 0 ? "" : ` while this check paused ${paused.join(" and ")}, ${suspects}`;
  const period = `from ${Math.round(sinceMs)} ms on, but took no write for ${world.boundMs} ms${pause}`;
  const text = `${nodes.join(", ")} ${followers.length > 0 ? "were connected and" : "was"} free of faults ${period}; the last error: ${error}`;
  return {
    rule: "majority-stuck",
    text,
    ...(remedy !== undefined && { remedy }),
    calls: [],
    watches: [],
    atMs: world.nowMs(),
    isLate: true,
  };
}
