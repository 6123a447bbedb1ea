/*
 * The subjects of the check `commands`: a service that keeps or loses a job at a kill, and a driver that waits for the job.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { readTestFolder } from "../../../reports/load/test-folder.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { baselinesOf } from "../../../scenarios/targets/folder/search/plans.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { folderWith } from "../../sim/targets/folder/scripts.ts";
import { faultline, type World } from "./runs.ts";

/** It takes a job with the line "add", and answers each line with the state of that job. */
const service = `#!/usr/bin/perl
use IO::Socket::INET;
unlink "job" if $ARGV[0] eq "loses";
my $listener = IO::Socket::INET->new(LocalPort => 7000, Listen => 5, ReuseAddr => 1) or die;
while (my $peer = $listener->accept) {
  if (<$peer> =~ /add/) { open my $job, ">", "job" }
  print $peer (-e "job" ? "done\\n" : "unknown\\n");
}`;

/** It fails over a minute after the kill, when no fault explains its timeout any more. */
const driver = `#!/bin/bash
ask() { { exec 3<>/dev/tcp/queue/7000 && echo "$1" >&3 && read -r state <&3; } 2>/dev/null && [ "$state" = done ]; }
until ask add; do sleep 1; done
for turn in {1..14}; do sleep 6; ask state && exit; done
echo "timed out waiting for the job"; exit 1`;

/** Returns undefined if that world can run a folder on this machine. */
export async function whyNoFolderIn(world: World): Promise<string | undefined> {
  if (world === "wasm") return "a folder has only native programs";
  return world === "drill" ? (await import("../../chaos/drill/namespaces/why.ts")).whyNoNamespaces : undefined;
}

/** Kills the service once, after it has taken the job. */
export async function commandsResultIn(world: World, mode: "keeps" | "loses"): Promise<CheckResult> {
  const Procfile = `queue: exec "$TEST_DIR/helper_queue" ${mode}`;
  const target = folderWith({ Procfile, helper_queue: service, singleton_driver_a: driver, eventually_a: "true" });
  const [baseline = expect.unreachable()] = baselinesOf(readTestFolder(target), 1);
  const faults = [at(4_000).kill("queue"), at(4_100).restart("queue")];
  const plan = { ...baseline, faults, phases: { ...baseline.phases, safetyMs: 5_000 } };
  const { checks } = world === "drill" ? drilled(plan, target) : await simulated(plan, target);
  return checks.find(({ name }) => name === "commands") ?? expect.unreachable();
}

async function simulated(plan: Plan, target: string): Promise<Pick<RunResult, "checks">> {
  const subject = subjectOf((await guestOfTarget(target)) ?? expect.unreachable("a folder is a guest"));
  return guestScope.explain(subject.complete(plan));
}

function drilled(plan: Plan, target: string): Pick<RunResult, "checks"> {
  const out = temporaryFolder();
  const files = { "plan.json": serialisePlan(plan) };
  const { stderr } = faultline(["drill", "--plan", "plan.json", "--target", target, "--out", out], files);
  const directory = readdirSync(out).find((name) => name.startsWith(plan.scenario)) ?? expect.unreachable(stderr);
  return JSON.parse(readFileSync(join(out, directory, "verdict.json"), "utf8"));
}
