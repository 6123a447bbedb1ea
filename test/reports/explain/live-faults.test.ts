/*
 * The lines that a run on real processes prints for its faults.
 */
import { expect, onTestFinished, test } from "vitest";
import { showDrillFaults, showProgramFaults } from "../../../reports/explain/live-faults.ts";
import { beginSecrets, hideSecretsAmong } from "../../../reports/host/secrets.ts";
import type { FaultEvent } from "../../../scenarios/history/history.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { valuesInWords } from "../../../scenarios/secrets/command-values.ts";
import { drillPlanOf } from "../../chaos/drill/drill-plan.ts";

const plan = drillPlanOf([at(2_000).kill("leader")], 5_000);

function linesOf(
  listen: (print: (line: string) => void) => (event: FaultEvent) => void,
  events: readonly (Partial<FaultEvent> & Pick<FaultEvent, "fault">)[],
): string[] {
  const lines: string[] = [];
  const listener = listen((line) => lines.push(line));
  for (const event of events)
    listener({ type: "fault", atMs: 2_140, members: [], result: "done", detail: "", ...event });
  return lines;
}

test("a drill shows its faults and repairs, but not those that changed nothing", () => {
  const lines = linesOf(
    (print) => showDrillFaults(plan, print),
    [
      { fault: "kill", members: ["n2"], planned: 0 },
      { fault: "pause", members: ["n2"], result: "skipped" },
      { fault: "resume" },
      { fault: "restart", members: ["n2"], atMs: 12_000 },
      { fault: "healAll", members: ["n1", "n2", "n3"] },
    ],
  );
  expect(lines).toEqual(["  2.1 s  the leader n2 is killed", " 12.0 s  n2 is started again"]);
});

test("the line of a fault has no secret", () => {
  beginSecrets();
  onTestFinished(() => void beginSecrets());
  hideSecretsAmong(valuesInWords(["--password=madeUp-4711-x7"]));
  const event = { fault: "failpoint", members: ["n1"], detail: "login madeUp-4711-x7" };
  expect(linesOf((print) => showDrillFaults(plan, print), [event])).toEqual([
    "  2.1 s  n1 gets a failpoint (login ***)",
  ]);
});

test("a program's run shows the faults of its clients, and the healing that ends them", () => {
  const made = [{ atMs: 0, fault: { fault: "slowClient", client: 0, byMs: 300 } }] as const;
  const healing = { fault: "healAll", members: ["n1", "n2", "n3"] };
  const lines = linesOf(
    (print) => showProgramFaults(plan, () => made, print),
    [{ fault: "slowClient", detail: "instance 1" }, healing, healing],
  );
  expect(lines).toEqual(["  2.1 s  each message of instance 1 takes 300 ms longer", "  2.1 s  all faults end"]);
});
