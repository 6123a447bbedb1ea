/*
 * What happens to a failed run of etcd after the search. Stand-ins replace its runs and drills, so no test needs Go.
 */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { causesOf } from "../../../../reports/explain/campaign/causes.ts";
import { linesOfCause } from "../../../../reports/explain/campaign/entry-text.ts";
import { shown } from "../../../../reports/explain/screen.ts";
import { readShrunk, summaryOf, writeShrunk } from "../../../../reports/files/run-directory.ts";
import { Progress } from "../../../../reports/host/command.ts";
import { resultOf } from "../../../../scenarios/check/verdict.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";
import { focusedOn } from "../../../../scenarios/verdict/signature/signatures.ts";
import { explainRun } from "../../../../sim/cli/write-run-command.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import { runDrill, tryAsDrill } from "../../../../sim/search/try-as-drill.ts";
import { runBatch } from "../../../../sim/search/worker.ts";
import { limitOf } from "../../../../sim/world/limits.ts";
import { catchOutput } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { putsPlan } from "./puts-plan.ts";

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** No cache has this build, so a real run of the plan throws. */
const plan = putsPlan([{ source: "3.5.2", version: "3.5.2", hash: "0123456789abcdef" }], []);

function failedRun(of: Plan, rules = ["first"]): RunResult {
  const violations = rules.map((rule) => ({ rule, text: `${rule} is broken`, calls: [], watches: [] }));
  const checks = [resultOf("member-logs", violations, 3, "")];
  const origin = { scenario: "puts", seed: 1, world: "sim", target: "etcd@3.5.2" } as const;
  return { ...origin, plan: of, history: [], checks, verdict: "violated", wallMs: 1, operations: 0 };
}

test.each([0, 2])("an abort after %d attempts keeps the smallest plan, and starts no further run", async (attempts) => {
  catchOutput();
  const [path, stop, tried] = [temporaryFolder(), new AbortController(), [] as Plan[]];
  const runOnGuests = async (attempt: Plan) => {
    if (tried.push(attempt) === attempts) stop.abort();
    return failedRun(attempt);
  };
  if (attempts === 0) stop.abort();
  const how = {
    mode: defaultMode,
    budget: { ms: Infinity, runs: Infinity },
    progress: new Progress(),
    signal: stop.signal,
    pool: { runOnGuests },
  };
  expect((await explainRun(path, failedRun(plan), how)).verdict).toBe("violated");
  expect(tried).toHaveLength(attempts);
  expect(readShrunk(path)?.plan).toEqual(tried.at(-1));
});

test("the shrinking and the drill of a run are told only for the cause that they were made for", () => {
  const run = focusedOn(failedRun(plan, ["first", "second"]), () => 0) ?? failedRun(plan);
  const drill = { attempts: 1, isShown: true, directory: "drill", skipped: [] };
  const summary = { ...summaryOf(run), drill, shrinking: { parts: 1, partsBefore: 9 } };
  const told = causesOf([{ summary, directory: "out" }]).map((cause) =>
    shown(linesOfCause(cause)).flatMap((line) => /^note .*?(shrunk|drill)/.exec(line)?.[1] ?? []),
  );
  expect(told).toEqual([["drill", "shrunk"], []]);
});

test("a cache that was deleted during a search is an error of the user, not of the scenario", async () => {
  vi.stubEnv("FAULTLINE_CACHE", join(temporaryFolder(), "deleted"));
  const task = {
    scope: "cluster",
    scenario: "puts",
    seed: 1,
    variations: [],
    guest: { kind: "etcd", builds: [] },
    plan,
  } as const;
  expect(await runBatch({ tasks: [task], mode: defaultMode })).toEqual({
    usageError: expect.stringMatching(/was removed from .*deleted: start the command again/),
  });
});

test("no drill runs if the source does not give the simulated build any more", async () => {
  catchOutput();
  const order = { path: temporaryFolder(), attemptsMax: 1, progress: new Progress() };
  writeShrunk(order.path, failedRun(plan));
  expect(await tryAsDrill({ ...order, signal: new AbortController().signal })).toEqual({
    problem: "etcd@3.5.2 has changed since the simulation",
  });
});

test("a drill gets neither the signals of the terminal nor the summary of the CI job, and its kill is named", async () => {
  vi.stubEnv("GITHUB_STEP_SUMMARY", "summary.md");
  // The stand-in kills its process group, which exists only if it leads one.
  const path = temporaryFolder({ node: '#!/bin/sh\n[ -z "$GITHUB_STEP_SUMMARY" ] && kill -s KILL -- -$$\n' });
  chmodSync(join(path, "node"), 0o755);
  vi.spyOn(process, "execPath", "get").mockReturnValue(join(path, "node"));
  expect(await runDrill(["etcd"], { path, planFile: "shrunk.json", signal: new AbortController().signal })).toEqual({
    problem: "it was ended by SIGKILL",
  });
});

test("a database that outgrows its mapping is a limit of the simulation, and no crash of etcd", () => {
  const lines = [
    '{"level":"fatal","msg":"failed to commit tx","error":"truncate /data/member/snap/db: File too large"}',
  ];
  const limit = limitOf("n1", lines);
  expect(limit).toMatch(/^the database of n1 needs more than 256 MiB/);
});
