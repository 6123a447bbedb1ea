/*
 * Short plans for drills: the standard workload with fast elections and the faults of one test.
 */
import { generateDrill } from "../../../chaos/drill/drill-plan-command.ts";
import steady from "../../../scenarios/catalog/steady.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";

/** Elections begin after 300 to 540 ms. A change of members does not wait until they have been connected for 5 s. */
const config = { tickMs: 60, electionTicks: 5, strictReconfig: false };

export function drillPlanOf(faults: readonly PlannedFault[], safetyMs: number, members = 3): Plan {
  const plan = generateDrill(steady, 11);
  return {
    ...plan,
    members: plan.members.slice(0, members).map((member) => ({ ...member, config })),
    faults,
    clients: plan.clients.map((client) => ({ ...client, home: client.home % members, timeoutMs: 1_000 })),
    // etcd 3.4 can send a progress notification before events that it covers (etcd#15220).
    watches: plan.watches.map(({ asksAtOnce, ...watch }) => ({
      ...watch,
      home: watch.home % members,
      progressNotify: false,
      progressRequestMs: 0,
    })),
    phases: { safetyMs, progressBoundMs: 15_000, settleMs: 300 },
  };
}

export interface Drilled {
  readonly target: string;
  readonly history: readonly HistoryEvent[];
  readonly checks: readonly Pick<CheckResult, "name" | "verdict" | "detail">[];
}

/**
 * The checks that do not hold. The leases of a stock etcd do not count: in 3.4, a deposed leader still renews and
 * revokes leases, and reports 2^63 ns as their remaining time.
 */
export const failedChecks = ({ target, checks }: Drilled) =>
  checks.filter(({ name, verdict }) => verdict !== "holds" && !(name === "leases" && target === "etcd"));

export const leadersOf = ({ history }: Drilled): string[] => [
  ...new Set(history.flatMap((event) => (event.type === "role" && event.role === "leader" ? [event.member] : []))),
];

export const hasNewLeader = (run: Drilled): boolean => leadersOf(run).length > 1;

/**
 * Runs a plan, and repeats it more slowly if the machine did not keep up: a fault found no leader, the drill reports a
 * busy machine, or the situation that the test is about did not arise in time. A violation is never repeated. The caller
 * asserts everything on the run that is returned.
 */
export async function atMachineSpeed<Run extends Drilled>(
  plan: Plan,
  drill: (plan: Plan) => Promise<Run>,
  hasArisen: (run: Run) => boolean = () => true,
): Promise<Run> {
  for (const factor of [1, 3]) {
    const run = await drill(slowed(plan, factor));
    const isViolated = failedChecks(run).some(({ verdict }) => verdict === "violated");
    const isBusy = run.checks.some(({ detail }) => detail.includes("this machine was too busy"));
    const hadNoLeader = run.history.some((event) => event.type === "fault" && event.detail.includes("knows a leader"));
    if (isViolated || (!isBusy && !hadNoLeader && hasArisen(run))) return run;
    console.warn(
      `the machine did not keep up with a plan of ${factor * plan.phases.safetyMs} ms; running it more slowly`,
    );
  }
  return drill(slowed(plan, 9));
}

function slowed(plan: Plan, factor: number): Plan {
  const later = <Timed extends { readonly atMs: number }>(it: Timed): Timed => ({ ...it, atMs: it.atMs * factor });
  const { safetyMs, progressBoundMs, settleMs } = plan.phases;
  return {
    ...plan,
    members: plan.members.map((member) => ({ ...member, config: { ...config, tickMs: config.tickMs * factor } })),
    faults: plan.faults.map(later),
    clients: plan.clients.map((it) => ({ ...it, timeoutMs: it.timeoutMs * factor, calls: it.calls.map(later) })),
    phases: { safetyMs: safetyMs * factor, progressBoundMs: progressBoundMs * factor, settleMs: settleMs * factor },
  };
}
