/*
 * The stores of both tables in virtual time, through the same checks, causes, shards and verdicts as a drill.
 */

import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { generateDrill } from "../../chaos/drill/record/drill-plans.ts";
import { seededRandom } from "../../chaos/member/random.ts";
import { type CampaignRuns, judgeCampaign } from "../../reports/explain/campaign/campaign.ts";
import { blobVersion, mergeBlobs, readBlob, writeBlob } from "../../reports/files/blob.ts";
import { junitOfCampaign } from "../../reports/files/junit.ts";
import { KnownCauses } from "../../reports/files/known-causes.ts";
import { KnownFailures } from "../../reports/files/known-failures.ts";
import { summaryOf } from "../../reports/files/run-directory.ts";
import { at } from "../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { profiles } from "../../scenarios/plan/profile.ts";
import { scenario } from "../../scenarios/search/authoring/define-scenario.ts";
import { fitPlan } from "../../scenarios/search/fit-plan.ts";
import { PlanSearch } from "../../scenarios/search/plan-search.ts";
import { storeScenario } from "../../scenarios/targets/store/search/store-scenario.ts";
import { storeFitting } from "../../scenarios/targets/store/store-fitting.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { findingsOf, focusedOn } from "../../scenarios/verdict/signature/signatures.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { factsOfSubject } from "./store-facts.ts";
import { brokenRows, correctRows, type StoreSubject } from "./subjects.ts";
import { expectTrueSteps } from "./true-steps.ts";
import { drillInVirtualTime } from "./virtual-drill.ts";

const outage = scenario({
  name: "outage",
  cluster: { voters: 1 },
  faults: [at(500).pause("n1"), at(800).resume("n1"), at(1_500).powerLoss("n1"), at(1_800).restart("n1")],
  durationMs: 3_500,
});

function drill(subject: StoreSubject, plan: Plan): Promise<RunResult> {
  const facts = factsOfSubject(subject);
  const fitted = fitPlan(plan, storeFitting("flawed", facts, seededRandom));
  if ("problem" in fitted) throw new Error(fitted.problem);
  return drillInVirtualTime(fitted, facts, subject.flaws ?? []);
}

const alone = (subject: StoreSubject): Promise<RunResult> => drill(subject, generateDrill(outage, 1));

/** The first runs of the store's own search. */
function search(subject: StoreSubject): Promise<RunResult[]> {
  const profile = { ...profiles.real, abilities: new Set(["processes", "powerLoss"] as const) };
  const searched = storeScenario(factsOfSubject(subject));
  const randomOf = (seed: number) => seededRandom(String(seed));
  const plans = new PlanSearch({ scenario: searched, profile, firstSeed: 1, seedStep: 1, randomOf });
  return Promise.all([plans.next(), plans.next()].map((plan) => drill(subject, plan)));
}

const campaignOf = (runs: readonly RunResult[], more: Omit<CampaignRuns, "runs"> = {}) =>
  judgeCampaign({ ...more, runs: runs.map((run) => ({ summary: summaryOf(run), directory: undefined })) });

function merged(runs: readonly RunResult[]) {
  const folder = temporaryFolder();
  const blobs = runs.map((run, position) => {
    const path = join(folder, `${position}.json`);
    const shard = { index: position + 1, count: runs.length };
    const origin = { format: "faultline-shard", version: blobVersion, tool: "", commit: "", config: "" } as const;
    writeBlob(path, { ...origin, shard, runs: [summaryOf(run)], isSearch: true });
    return { path, blob: readBlob(path) };
  });
  return judgeCampaign(mergeBlobs(blobs));
}

const stale = await alone({ kind: "store", flaws: ["readsFirstValues"] });

/** Excuses the causes of a store that has only stale reads after a restart. */
function besideExcuse(run: RunResult) {
  const [directory, out] = [temporaryFolder(), temporaryFolder()];
  const open = (): KnownCauses => new KnownCauses(new KnownFailures(directory), out);
  for (const finding of findingsOf(stale)) open().offer(finding, stale.plan);
  const known = open();
  return campaignOf([
    focusedOn(
      run,
      () => 0,
      (finding) => known.nameOf(finding),
    ) ?? run,
  ]);
}

async function campaignsOf(subject: StoreSubject, excused: StoreSubject) {
  const [run, runs] = [await alone(subject), await search(subject)];
  return {
    runs: [run, ...runs],
    ended: {
      alone: campaignOf([run]),
      "in a search": campaignOf(runs, { isSearch: true }),
      "in shards with a merge": merged(runs),
      "beside an excuse for something else": besideExcuse(subject === excused ? run : await alone(excused)),
    },
    interrupted: campaignOf(runs.slice(0, 1), { isSearch: true, wasInterrupted: true }),
  };
}

test("the excuse of these tests excuses its own bug", () => {
  expect([stale.verdict, besideExcuse(stale).judgement.verdict]).toEqual(["violated", "holds"]);
});

test("a stale final read is no lost write, so its excuse hides no loss", async () => {
  const plan = generateDrill(outage, 1);
  const writes = plan.clients.map((client) => ({
    ...client,
    calls: client.calls.filter(({ operation }) => operation.op === "put"),
  }));
  const run = await drill({ kind: "store", flaws: ["readsFirstValues"] }, { ...plan, clients: writes });
  expect(findingsOf(run).map(({ violation }) => violation.rule)).toEqual(["stale-read"]);
});

describe("a broken store never holds", () => {
  const causesOfRows = new Map<string, readonly string[]>();

  test.each(brokenRows.filter((row) => row.kind === "store"))("if it $name", async (row) => {
    const { runs, ended, interrupted } = await campaignsOf(row, {
      ...row,
      flaws: [...(row.flaws ?? []), "readsFirstValues"],
    });
    for (const run of runs) expectTrueSteps(run, `${run.scenario} ${run.seed}`);
    causesOfRows.set(
      row.name,
      runs.flatMap(findingsOf).map(({ cause }) => cause),
    );
    for (const [mode, campaign] of Object.entries(ended)) {
      expect.soft(campaign.judgement.verdict, mode).not.toBe("holds");
      expect
        .soft(
          junitOfCampaign(campaign)
            .match(/<(?:failure|error) [^<]*/g)
            ?.join() ?? "",
          mode,
        )
        .toMatch(row.shows);
    }
    expect(interrupted.judgement.verdict).not.toBe("holds");
  });

  test("and the excuses of one store excuse no other harm", () => {
    const found = [...causesOfRows].filter(([, causes]) => causes.length > 0);
    const hidden = found.flatMap(([excused, known]) =>
      found.flatMap(([name, causes]) =>
        name !== excused && causes.every((it) => known.includes(it)) ? `${excused} / ${name}` : [],
      ),
    );
    // The first store of each pair also does all the harm of the second, so no history can tell them apart.
    expect(hidden).toEqual([
      "keeps nothing on its disk / never syncs",
      "is a log that invents items / is a log that drops its items",
    ]);
  });
});

describe("a correct store holds, unless the command is interrupted,", () => {
  test.each(correctRows.filter((row) => row.kind === "store"))("if it $name", async (row) => {
    const { ended, interrupted } = await campaignsOf(row, row);
    for (const [mode, { judgement }] of Object.entries(ended)) {
      const objections = judgement.failed.flatMap(({ checks }) => checks.filter(({ verdict }) => verdict !== "holds"));
      expect.soft([judgement.verdict, ...objections.map(({ detail }) => detail)], mode).toEqual(["holds"]);
    }
    expect(interrupted.judgement.verdict).toBe("unknown");
  });
});
