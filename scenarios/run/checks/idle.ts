/*
 * The check `idle`. Without clients and after the healing, each node must become as quiet as the cluster was before the
 * plan. Otherwise it is in a loop, for example because it sends the same snapshot again and again. The check counts calls
 * and lines instead of bytes, because periodic work may grow with the data. A thread that polls does neither, so the
 * check also compares the time for which a node uses its processor.
 */

import type { Violation } from "../../check/verdict.ts";
import { identityOf } from "../../history/logs/identity.ts";
import { logLineOf } from "../../history/logs/lines.ts";
import { compareText } from "../../history/operations.ts";
import type { Activity } from "../audited.ts";
import { shortened } from "../logs/crash-log.ts";
import { sleep, type Work } from "../work.ts";
import { type Conclusion, conclusionOf } from "./conclusion.ts";
import type { AuditWorld, Means, NodeCheck, Observer } from "./row.ts";

/** It judges a run that ends with all nodes running. */
export const idle: NodeCheck<"activity" | "machines" | "server"> = {
  name: "idle",
  meaning: "After the clients have left, no node keeps writing, logging or polling far more than before the faults.",
  needs: ["activity", "machines", "server"],
  isAudit: true,
  legalIf: "that is periodic work",
  begin: (world) => new IdleAudit(world),
};

type IdleWorld = AuditWorld & Pick<Means, "activity">;

/** What a node has done in a stretch of time. */
interface Sample extends Activity {
  readonly name: string;
}

/** A node is busy if it exceeds this many times the busiest node of the calm cluster, and the slack. */
const factor = 3;
/** For each second. A system call takes a microsecond, so a thread that wakes each millisecond exceeds it. */
const slack: Activity = { writes: 30, lines: 1.5, busyMs: 0.8 };
/** After the plan, a node must be quiet for so many periods at once. A loop with longer pauses stays unseen. */
const quietPeriods = 2;
/** Work that a fault has left, such as a catch-up or a retry with a limit, ends within this time. */
const quietWithinMs = 60_000;
/** Such work needs far less of the processor. A whole minute of a tight loop would be costly to simulate. */
const busyMsMax = 10_000;
const kinds = ["writes", "lines", "busyMs"] as const;

class IdleAudit implements Observer {
  readonly #world: IdleWorld;
  readonly #periodMs: number;
  #calm: Activity = { writes: 0, lines: 0, busyMs: 0 };
  #violations: readonly Violation[] = [];
  #judged = 0;
  #watchedMs = 0;

  constructor(world: IdleWorld) {
    this.#world = world;
    this.#periodMs = Math.max(2_000, world.server.failoverMs);
  }

  *beforePlan(): Work {
    const all = yield* this.#measure(this.#world.names, 1);
    this.#calm = {
      writes: Math.max(...all.map(({ writes }) => writes)),
      lines: Math.max(...all.map(({ lines }) => lines)),
      busyMs: Math.max(...all.map(({ busyMs }) => busyMs)),
    };
  }

  *afterPlan(): Work {
    const busy = yield* this.#world.activity.withoutClients(this.#untilQuiet());
    if (!this.#isWhole()) return;
    // The peers of a node in a loop answer it, so a node that logs is the better evidence.
    const logging = busy.filter((sample) => this.#exceeds(sample, "lines"));
    this.#violations = (logging.length > 0 ? logging : busy).map((sample) => this.#violationOf(sample));
    this.#judged = this.#world.names.length;
  }

  conclude(): Conclusion {
    return conclusionOf({
      violations: this.#violations,
      judged: this.#judged,
      evidence: "without clients, each node became as quiet as before the faults",
      lack: "the run did not end with a cluster whose nodes all serve, or it was stuck earlier",
    });
  }

  /** Returns the nodes that are still busy at the time limit. */
  *#untilQuiet(): Work<readonly Sample[]> {
    const { names } = this.#world;
    const usedMs = new Map<string, number>();
    let busy: readonly Sample[] = names.map((name) => ({ name, ...this.#calm }));
    while (this.#isWhole() && busy.length > 0 && this.#watchedMs < quietWithinMs) {
      const samples = yield* this.#measure(
        busy.map(({ name }) => name),
        quietPeriods,
      );
      busy = samples.filter((sample) => kinds.some((kind) => this.#exceeds(sample, kind)));
      this.#watchedMs += quietPeriods * this.#periodMs;
      for (const { name, busyMs } of busy) usedMs.set(name, (usedMs.get(name) ?? 0) + busyMs);
      const spinning = busy.filter((it) => this.#exceeds(it, "busyMs") && (usedMs.get(it.name) ?? 0) > busyMsMax);
      if (spinning.length > 0) return spinning;
    }
    return busy;
  }

  /** The peers of a node that is down or damaged may try to reach it for ever. */
  #isWhole(): boolean {
    const { names, machines, isDamaged } = this.#world;
    return names.every((name) => machines.stateOf(name) === "running" && !isDamaged(name));
  }

  #exceeds(activity: Activity, kind: keyof Activity): boolean {
    return activity[kind] > quietPeriods * (factor * this.#calm[kind] + (slack[kind] * this.#periodMs) / 1_000);
  }

  *#measure(names: readonly string[], periods: number): Work<Sample[]> {
    const { activity, later } = this.#world;
    const before = names.map((name) => ({ name, ...activity.of(name) }));
    yield* sleep(later, periods * this.#periodMs);
    return before.map(({ name, writes, lines, busyMs }) => ({
      name,
      writes: activity.of(name).writes - writes,
      lines: activity.of(name).lines - lines,
      busyMs: activity.of(name).busyMs - busyMs,
    }));
  }

  #pollingTextOf({ name, busyMs }: Sample): string {
    const percentOf = (ms: number): string => `${Math.min(100, (100 * ms) / this.#periodMs).toFixed(1)} %`;
    const place = this.#world.activity.busyPlaceOf(name);
    const calm = `before the faults, no node needed more than ${percentOf(this.#calm.busyMs)}`;
    return `and polls or computes ${percentOf(busyMs / quietPeriods)} of the time${place ? `, in ${place}` : ""}; ${calm}`;
  }

  #violationOf(activity: Sample): Violation {
    const { name, writes, lines } = activity;
    const log = this.#world.activity.linesOf(name);
    const repeated = this.#exceeds(activity, "lines") ? commonestOf(log.slice(-lines)) : undefined;
    const counts = `${writes} writes or connection attempts and ${lines} log lines in ${quietPeriods * this.#periodMs} ms`;
    const calm = `before the faults, no node had more than ${this.#calm.writes} and ${this.#calm.lines} in ${this.#periodMs} ms`;
    const repeats = repeated === undefined ? "" : `; it repeats: ${shortened(repeated)}`;
    const onlyPolls = !this.#exceeds(activity, "writes") && !this.#exceeds(activity, "lines");
    const evidence = onlyPolls ? this.#pollingTextOf(activity) : `with ${counts}; ${calm}${repeats}`;
    return {
      rule: "busy-loop",
      text: `${name} stays busy for ${this.#watchedMs} ms without any client, ${evidence}`,
      calls: [],
      watches: [],
      member: name,
      ...(repeated === undefined
        ? { identity: "without a log line", isVague: true }
        : { identity: identityOf(repeated) }),
    };
  }
}

/** Returns the message that occurs most often, apart from its numbers. A tie goes to the first in the alphabet. */
function commonestOf(lines: readonly string[]): string | undefined {
  const messages = lines.map((line) => logLineOf(line).message);
  const byForm = Map.groupBy(messages, identityOf);
  const most = Math.max(...[...byForm.values()].map(({ length }) => length));
  // A period can begin or end in the middle of one turn of the loop.
  const [form = ""] = [...byForm].flatMap(([each, { length }]) => (length >= most - 1 ? each : [])).sort(compareText);
  return byForm.get(form)?.at(-1);
}
