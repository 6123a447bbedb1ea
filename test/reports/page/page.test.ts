import { gunzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { causesOf } from "../../../reports/explain/campaign/causes.ts";
import { memberLanes } from "../../../reports/explain/history/members.ts";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { operationsShownMax, type Timeline, timelineOf } from "../../../reports/explain/history/timeline.ts";
import { summaryOf } from "../../../reports/files/run-directory.ts";
import { overviewOf } from "../../../reports/page/overview.ts";
import { pageOf } from "../../../reports/page/page.ts";
import { lackingResult, runCompleteCheck } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { syntheticRun } from "../synthetic.ts";

const hostile = `</script><img src=x onerror=alert(1)>"'&\0`;

function lanesOf(page: string): Timeline {
  const packed = /id="lanes-data">([^<]*)</.exec(page)?.[1] ?? "";
  return JSON.parse(gunzipSync(Buffer.from(packed, "base64")).toString("utf8"));
}

describe("the page of a run", () => {
  test("a run that holds has no diagram, and few calls have no charts", () => {
    const run = syntheticRun({ operations: 20 });
    const page = pageOf({ ...run, verdict: "holds", checks: run.checks.filter(({ verdict }) => verdict === "holds") });
    expect(page).toContain('<h2 id="time">');
    expect(page).not.toMatch(/<div class="picture">|<h2 id="operations">/);
  });

  test("the timeline shades a restored disk until its restart, and has no settings", () => {
    const common = { type: "fault", members: ["n1"], result: "done", detail: "" } as const;
    const made = ["restoreDisk", "restart"].map((fault, at) => ({ ...common, fault, atMs: at + 1 }));
    const timeline = timelineOf([{ ...common, fault: "setting", atMs: 0, result: "skipped" }, ...made], []);
    expect(timeline).toMatchObject({ faults: made, faultPeriods: [{ fromMs: 1, toMs: 2 }] });
  });

  test("every check has its verdict, failed checks come first", () => {
    const page = pageOf(syntheticRun());
    const table = page.slice(page.indexOf('id="verdicts"'));
    const order = ["linearizable", "durable", "watch-reliable", "lease"].map((name) =>
      table.search(new RegExp(`[> ]${name}[<:,]`)),
    );
    expect(order.every((place) => place > 0)).toBe(true);
    expect(order).toEqual([...order].sort((a, b) => a - b));
    expect(page).toContain('<span class="badge violated">✗ violated</span>');
    expect(page).toContain("faultline sim leader-killed-during-writes --seed 42");
  });

  test("the evidence of a violation links to its calls on the timeline", () => {
    const page = pageOf(syntheticRun());
    expect(page).toContain('<a href="#call-314" data-follow>call 314</a>');
    expect(page).toContain('<a href="#call-321" data-follow>call 321</a>');
    const marked = lanesOf(page).clients.flatMap(({ operations }) => operations.filter((row) => row[8] === 1));
    expect(marked.map((row) => row[0]).sort((a, b) => a - b)).toEqual([314, 321]);
  });

  test("a violation by members of another program is shown as a finding about that program", () => {
    const said = "A finding about the target";
    const run = syntheticRun();
    const summary = summaryOf(run);
    for (const [world, target, isFinding] of [
      ["real", "etcd", true],
      ["real", "127.0.0.1:2379", true],
      ["real", "faultline", false],
      ["real", "faultline-tls", false],
      ["sim", "faultline", false],
    ] as const) {
      const page = pageOf({ ...run, world, target });
      expect(page.includes(said), target).toBe(isFinding);
      if (isFinding) expect(page).toContain(`this is how ${target} itself behaves in this run`);
      const rows = [{ summary: { ...summary, world, target }, directory: undefined }];
      const causes = causesOf(rows).map((cause) => ({
        ...cause,
        pictured: undefined,
        link: undefined,
      }));
      expect(overviewOf(judgeCampaign({ runs: rows }), { causes }).includes(said), target).toBe(isFinding);
    }
    expect(pageOf({ ...run, world: "real", target: "etcd", verdict: "holds" })).not.toContain(said);
  });

  test("a check without evidence is not listed as passed", () => {
    const held = { verdict: "holds", detail: "", violations: [] } as const;
    const checks = [
      { ...held, name: "durable", judged: 1 },
      { ...held, name: "serializable", judged: 0 },
    ];
    expect(pageOf({ ...syntheticRun(), verdict: "holds", checks })).toContain("calls passed: durable.");
  });

  test("a power loss and its moment have plain names, and the legend of the steps is no finding", () => {
    const run = syntheticRun();
    const history = run.history.map((it) =>
      it.type === "fault" && it.fault === "kill" ? { ...it, powerLoss: true as const, detail: "power lost: m1" } : it,
    );
    const story = [{ atMs: 1, kind: "event", text: "all points of the drivers are over", isExtra: true }] as const;
    const page = pageOf({ ...run, history, story });
    expect(page).toMatch(/>power loss<.*power lost: m1\. <span/);
    expect(page).toContain("the fault comes after the last step of the test");
    expect(page).not.toMatch(/class="finding">[^<]*In the steps/);
  });

  test("a key or value never becomes markup", () => {
    const page = pageOf(syntheticRun({ keyText: hostile }));
    expect(page).not.toContain("<img");
    expect(page.match(/<\/script>/g)).toHaveLength(2);
    expect(lanesOf(page).clients[0]?.operations[0]?.[6]).toContain("</script>");
  });

  test("the page refers to no other file or host", () => {
    const whole = pageOf(syntheticRun());
    // The script names XML namespaces and the sites of licences. The policy keeps it from loading anything.
    expect(whole).toContain(`content="default-src 'none'; `);
    const page = whole.replace(/<script\b.*?<\/script>|'sha256-[^']*'/gs, "");
    expect(page).not.toMatch(/\b(?:https?:)?\/\/[a-z0-9]/i);
    expect(page).not.toMatch(/<(?:link|iframe|object)\b|@import|url\(/);
    expect(page).not.toMatch(/\b(?:src|href)="(?!#)/);
  });

  test("of too many operations only accepted ones are left out, and their number is shown", () => {
    const timeline = timelineOf(
      shownHistoryOf(
        Array.from({ length: operationsShownMax + 10 }, (_, id): HistoryEvent[] => [
          { type: "call", id, client: 1, atMs: id, member: "m1", operation: { op: "put", key: "k", value: "v" } },
          id === 7
            ? { type: "return", id, client: 1, atMs: id, outcome: "unknown", error: "lost" }
            : {
                type: "return",
                id,
                client: 1,
                atMs: id,
                outcome: "ok",
                revision: 2,
                raftTerm: 1,
                answer: { op: "put" },
              },
        ]).flat(),
      ),
      [],
    );
    const shown = timeline.clients.flatMap(({ operations }) => operations);
    expect(shown.length + timeline.omitted).toBe(operationsShownMax + 10);
    expect(shown.length).toBeLessThanOrEqual(operationsShownMax);
    expect(shown.some((row) => row[0] === 7 && row[3] === 2)).toBe(true);
  });

  test("a client that continues under a new number keeps its lane, and operations of a lane never overlap", () => {
    const lanes = timelineOf(shownHistoryOf(syntheticRun().history), []).clients;
    expect(lanes).toHaveLength(6);
    for (const { operations } of lanes) {
      for (let position = 1; position < operations.length; position++) {
        expect(operations[position]?.[1]).toBeGreaterThanOrEqual(operations[position - 1]?.[2] ?? 0);
      }
    }
  });

  test("the spans of a member have no gaps and show when it was down or paused", () => {
    const { members, endMs } = timelineOf(shownHistoryOf(syntheticRun().history), []);
    expect(members.map(({ name }) => name)).toEqual(["m1", "m2", "m3"]);
    for (const { spans } of members) {
      expect(spans[0]?.fromMs).toBe(0);
      expect(spans.at(-1)?.toMs).toBe(endMs);
      for (let position = 1; position < spans.length; position++) {
        expect(spans[position]?.fromMs).toBe(spans[position - 1]?.toMs);
      }
    }
    expect(members[0]?.spans.some(({ state, fromMs }) => state === "down" && fromMs === 3_000)).toBe(true);
    expect(members[2]?.spans.some(({ state, fromMs }) => state === "paused" && fromMs === 6_000)).toBe(true);
  });

  test("the state of a member that does not answer is not known", () => {
    const role = (atMs: number, name: "leader" | "unreachable"): HistoryEvent => {
      return { type: "role", atMs, member: "n1", role: name, term: 3 };
    };
    const history = [role(0, "leader"), role(40, "unreachable"), role(70, "leader")];
    const spans = memberLanes(history, 100)[0]?.spans.map(({ fromMs, state }) => [fromMs, state]);
    expect(spans).toEqual([
      [0, "leader"],
      [40, "unreachable"],
      [70, "leader"],
    ]);
  });

  test("the page has the command that repeats exactly this run", () => {
    const repeat = "faultline drill --plan out/plan.json --target faultline";
    expect(pageOf({ ...syntheticRun(), repeat })).toContain(repeat);
  });
});

describe("the overview of many runs", () => {
  test("the page counts verdicts and lists failed runs first", () => {
    const bad = summaryOf(syntheticRun());
    const good = { ...bad, seed: 7, verdict: "holds" as const, checks: [] };
    const runs = [good, { ...bad, scenario: hostile }].map((summary) => ({ summary, directory: undefined }));
    const page = overviewOf(judgeCampaign({ runs }));
    expect(page).not.toContain("<img");
    expect(page.indexOf(">42<")).toBeLessThan(page.indexOf(">7<"));
    expect(page).toContain("1 of 2");
  });

  test("the page has its date, and a filter that counts the runs that do not hold", () => {
    const bad = summaryOf(syntheticRun());
    const good = { ...bad, seed: 7, verdict: "holds" as const, checks: [] };
    const runs = [good, bad, good].map((summary) => ({ summary, directory: undefined }));
    const page = overviewOf(judgeCampaign({ runs }), { writtenAt: new Date("2026-03-04T05:06:07Z") });
    expect(page).toContain("Date: 2026-03-04 05:06 UTC");
    expect(page).toContain('id="only-failed">only violated and unknown runs (1)');
  });

  test("a campaign that ended early does not hold, even if all of its runs do", () => {
    const good = { ...summaryOf(syntheticRun()), verdict: "holds" as const, checks: [] };
    const page = overviewOf(judgeCampaign({ runs: [{ summary: good, directory: undefined }], planned: 154 }));
    expect(page).toContain('1 of 154 runs hold</h1><span class="badge unknown">');
    expect(page).toContain("153 of 154 runs did not take place");
  });
});

test("the headline of an interrupted run names the interruption first, and each check with its own reason", () => {
  const checks = [
    lackingResult("durable", "no key was read"),
    lackingResult("progress", "no healing"),
    lackingResult(runCompleteCheck, "the run was interrupted"),
  ];
  expect(pageOf({ ...syntheticRun(), verdict: "unknown", checks })).toMatch(
    /the run ended early<.*run-complete: the run was interrupted\. durable: no key was read\. progress: no healing\./,
  );
});

test("an overview does not count the repairs of a program as faults", () => {
  const history = ["cutOff", "reconnect", "resumeProcess"].map(
    (fault) => ({ type: "fault", atMs: 1, fault, members: [], result: "done", detail: "a" }) as const,
  );
  const summary = summaryOf({ ...syntheticRun(), history });
  const page = overviewOf(judgeCampaign({ runs: [{ summary, directory: undefined }] }));
  expect(page.match(/<span>(?:cutOff|reconnect|resumeProcess)</g)).toEqual(["<span>cutOff<"]);
});
