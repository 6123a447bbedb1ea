/*
 * One drill on real members, with a cut link and a kill.
 */

import { readdirSync, readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { programTarget } from "../../../chaos/targets/etcd/program.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { failedChecks } from "./drill-plan.ts";
import { patientPlanOf } from "./patient-plan.ts";
import { faultsIn, logsIn, now, scriptedDrill } from "./scripted-drill.ts";

test("with TLS on every port, a leader is isolated and its successor killed under load, and all checks hold", async () => {
  const temporary = temporaryFolder();
  const written: HistoryEvent[] = [];
  const plan = patientPlanOf({ load: "all", config: { tickMs: 50 } });
  const logFileOf = logsIn(temporaryFolder());
  vi.stubEnv("TMPDIR", temporary);
  onTestFinished(() => void vi.unstubAllEnvs());
  const run = await scriptedDrill(
    plan,
    programTarget(ownProgram, { tls: true }),
    async (stage) => {
      expect(readdirSync(temporary)).not.toEqual([]);
      const first = await stage.leader();
      await stage.make(now.isolate(first.member));
      await stage.written();
      const second = await stage.leader(first);
      await stage.make(now.healNetwork(), now.kill(second.member));
      await stage.leader(second);
      await stage.make(now.restart("all"));
    },
    { sink: (event) => void written.push(event), logFileOf },
  );
  expect(failedChecks(run)).toEqual([]);
  expect(run.verdict).toBe("holds");
  expect(faultsIn(run).map(({ result }) => result)).toEqual(["done", "done", "done", "done", "done"]);
  expect(written).toEqual(run.history);
  expect(readFileSync(logFileOf("n1"), "utf8")).toContain("serving client traffic securely");
  expect(readdirSync(temporary)).toEqual([]);
});
