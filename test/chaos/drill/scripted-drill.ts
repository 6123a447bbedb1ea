/*
 * Drills whose faults follow events instead of a timeline. A script runs beside the load of a patient plan. It makes a
 * fault, waits until the history shows the consequence, and makes the next one. The fault phase ends with the script.
 */

import { join } from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import { Cluster } from "../../../chaos/drill/members/cluster.ts";
import { probeMachine, type Target } from "../../../chaos/drill/target.ts";
import { type DrillOptions, type DrillStage, runDrill } from "../../../chaos/drill/world/world.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import type { FaultEvent, HistoryEvent, RoleEvent } from "../../../scenarios/history/history.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { PlanRunner } from "../../../scenarios/run/plan-runner.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitMsMax, waitUntil } from "../../kit/wait-until.ts";

/** Builds the faults of a script, which have no time. */
export const now = at(0);

/** Runs a plan in this process. The logs of the members last until the end of the test. */
export async function drill(plan: Plan, target: Target, more: Partial<DrillOptions> = {}) {
  const { logFileOf = logsIn(temporaryFolder()) } = more;
  const run = await runDrill({
    plan,
    target,
    ...(await probeMachine(target, "proxy")),
    random: seededRandom("drill-test"),
    sink: () => undefined,
    logFileOf,
    signal: new AbortController().signal,
    ...more,
  });
  return { ...run, logFileOf };
}

export const logsIn = (folder: string) => (member: string) => join(folder, `${member}.log`);

/** Lets the drill's own questions to members wait as long as a test may, so that a late answer is no outage. */
export function waitForProbes(): void {
  const { status, serves } = Cluster.prototype;
  const spies = [
    vi.spyOn(Cluster.prototype, "status").mockImplementation(function (this: Cluster, member) {
      return status.call(this, member, waitMsMax);
    }),
    vi.spyOn(Cluster.prototype, "serves").mockImplementation(function (this: Cluster, member) {
      return serves.call(this, member, waitMsMax);
    }),
  ];
  for (const spy of spies) onTestFinished(() => spy.mockRestore());
}

export const faultsIn = ({ history }: Pick<RunResult, "history">): FaultEvent[] =>
  history.filter((event) => event.type === "fault");

/** The leader with the highest term that the drill has observed. */
export const lastLeaderIn = ({ history }: Pick<RunResult, "history">): RoleEvent | undefined =>
  history
    .filter((event) => event.type === "role")
    .filter(({ role }) => role === "leader")
    .sort((a, b) => a.term - b.term)
    .at(-1);

/** The kinds of the calls in these events that were accepted, one for each call. */
export function acceptedIn(history: readonly HistoryEvent[]): string[] {
  const accepted = new Set(history.flatMap((it) => (it.type === "return" && it.outcome === "ok" ? it.id : [])));
  return history.flatMap((it) => (it.type === "call" && accepted.has(it.id) ? it.operation.op : []));
}

/** What a script can do. Each wait fails when the drill has ended. */
export class Stage {
  readonly cluster: DrillStage["cluster"];
  readonly history: readonly HistoryEvent[];
  readonly #makeFault: DrillStage["makeFault"];
  readonly #ended: AbortSignal;

  constructor({ cluster, recorder, makeFault }: DrillStage, ended: AbortSignal) {
    this.cluster = cluster;
    this.history = recorder.history;
    this.#makeFault = makeFault;
    this.#ended = ended;
  }

  async make(...faults: readonly PlannedFault[]): Promise<void> {
    for (const { fault } of faults) await this.#makeFault(fault);
  }

  until(holds: () => boolean | Promise<boolean>, what: string): Promise<void> {
    return waitUntil(() => {
      if (this.#ended.aborted) throw new Error(`the drill has ended before ${what}`);
      return holds();
    }, what);
  }

  /** Waits for the result of a fault that an interrupt makes. */
  made(fault: string): Promise<void> {
    return this.until(() => faultsIn(this).some((event) => event.fault === fault), `the fault ${fault}`);
  }

  /** Waits for a leader, or for a successor of that one. */
  async leader(after?: RoleEvent): Promise<RoleEvent> {
    const isNew = (leader?: RoleEvent) => leader !== undefined && leader.member !== after?.member;
    await this.until(() => isNew(lastLeaderIn(this)), "a leader");
    return lastLeaderIn(this) ?? expect.fail("the history has lost its leader");
  }

  async follower(): Promise<string> {
    const { member } = await this.leader();
    return member === "n1" ? "n2" : "n1";
  }

  /** Waits until that many puts were called and acknowledged from now on, or until `isPointless`. */
  written(count = 1, isPointless = () => false): Promise<void> {
    const from = this.history.length;
    const puts = () => acceptedIn(this.history.slice(from)).filter((op) => op === "put").length;
    return this.until(() => puts() >= count || isPointless(), `${count} acknowledged puts`);
  }
}

/**
 * The script begins when a call of each common kind was answered, so that every check has evidence.
 *
 * @param more.prologueFaults the faults of the script that need special disks
 */
export async function scriptedDrill(
  plan: Plan,
  target: Target,
  script: (stage: Stage) => Promise<void>,
  more: Partial<DrillOptions> = {},
) {
  const planned = plan.clients.flatMap(({ calls }) => calls.map(({ operation }) => operation.op));
  const kinds = (["put", "range", "leaseGrant"] as const).filter((op) => planned.includes(op));
  // A drill does not offer its runner, which alone can end the faults early.
  const begin = vi.spyOn(PlanRunner.prototype, "begin");
  const ended = new AbortController();
  const follow = async (stage: Stage): Promise<void> => {
    await stage.until(() => kinds.every((op) => acceptedIn(stage.history).includes(op)), "the first answers");
    await script(stage);
    const runner = begin.mock.contexts.at(-1);
    if (!(runner instanceof PlanRunner)) throw new Error("the drill has not begun its plan");
    runner.endFaults();
  };
  let followed = Promise.resolve();
  const prologue = async (stage: DrillStage): Promise<Plan> => {
    await more.prologue?.(stage);
    followed = follow(new Stage(stage, ended.signal));
    followed.catch(() => ended.abort());
    return plan;
  };
  const signal = AbortSignal.any([ended.signal, ...(more.signal ? [more.signal] : [])]);
  const run = await drill(plan, target, { ...more, prologue, signal }).finally(() => {
    ended.abort();
    begin.mockRestore();
  });
  await followed;
  return run;
}
