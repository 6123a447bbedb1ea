import { readdirSync, readFileSync } from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { memberIdOf, type Reply, revisionOf } from "../../../../core/index.ts";
import { AutoCompaction } from "../../../../core/server/leader/auto-compaction.ts";
import { CorruptionCheck } from "../../../../core/server/leader/corruption.ts";
import { LeadershipTransfers } from "../../../../core/server/leadership-transfers.ts";
import { PeerLinks } from "../../../../core/server/peer-links.ts";
import { Proposals } from "../../../../core/server/proposals.ts";
import { Reads } from "../../../../core/server/reads.ts";
import { Authenticator } from "../../../../core/server/requests/authentication.ts";
import { StreamRequestHandler } from "../../../../core/server/requests/stream-request-handler.ts";
import { Snapshots } from "../../../../core/server/snapshots.ts";
import { LogStore } from "../../../../core/storage/log-store.ts";
import { Outbox, Quota } from "../../../../core/store-only.ts";
import { stepPlanFormat, stepPlanVersion } from "../../../../scenarios/plan/step-plan.ts";
import { scopes } from "../../../../sim/scopes/scopes.ts";
import type { CallStep, ServerSetup, ServerStep } from "../../../../sim/scopes/server/plan.ts";
import { serverScope } from "../../../../sim/scopes/server/scope.ts";
import { runSteps } from "../../../../sim/scopes/steps/run-steps.ts";

afterEach(() => void vi.restoreAllMocks());

const setup: ServerSetup = { members: 3, settings: { strictReconfig: false }, finalCheck: "heal" };
const call = (operation: CallStep["operation"]): ServerStep => ({ step: "call", member: "n1", operation });
const put = call({ op: "put", key: "a", value: "1" });

const ruleOf = (steps: readonly ServerStep[], changes: Partial<ServerSetup> = {}) =>
  runSteps(serverScope, {
    format: stepPlanFormat,
    version: stepPlanVersion,
    scope: "server",
    seed: 1,
    setup: { ...setup, ...changes },
    steps,
  }).broken?.rule;

/** Every member replaces its accepted replies. */
function replaceReplies(replace: (reply: Reply & { ok: true }) => Reply): void {
  const { push } = Outbox.prototype;
  vi.spyOn(Outbox.prototype, "push").mockImplementation(function (this: Outbox, output) {
    push.call(this, output.type === "reply" && output.reply.ok ? { ...output, reply: replace(output.reply) } : output);
  });
}

test("generated runs hold, and their plans are valid and repeat them", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { plan, checks, digest } = scopes.server.run(scopes.server.generate({ scenario: "server", seed }));
    expect(checks, `seed ${seed}`).toMatchObject([{ verdict: "holds" }]);
    expect(scopes.server.issueOf?.(JSON.parse(JSON.stringify(plan)))).toBeUndefined();
    if (seed <= 3) expect(scopes.server.run(plan).digest).toBe(digest);
  }
});

const plans = new URL("plans/", import.meta.url);
test.each(readdirSync(plans))("the earlier failure %s does not return", (name) => {
  expect(runSteps(serverScope, JSON.parse(readFileSync(new URL(name, plans), "utf8"))).broken).toBeUndefined();
});

test.each(["heal", "awaitCalls", "restartAll", "forceNewCluster"] as const)(
  "a write survives the final check %s",
  (finalCheck) => {
    expect(ruleOf([put], { finalCheck })).toBeUndefined();
  },
);

test("a write that is acknowledged with another revision than that of its entry is reported", () => {
  replaceReplies((reply) => ({
    ...reply,
    header: { ...reply.header, revision: revisionOf(reply.header.revision + 1) },
  }));
  expect(ruleOf([put])).toBe("wrong-reply");
});

test("a write that is acknowledged in the name of another member is reported", () => {
  replaceReplies((reply) => ({
    ...reply,
    header: { ...reply.header, memberId: memberIdOf(reply.header.memberId + 1n) },
  }));
  expect(ruleOf([put], { members: 1 })).toBe("wrong-reply");
});

test("a write that is refused for good although it has an entry is reported", () => {
  replaceReplies((reply) => (reply.answer.type === "put" ? { ok: false, refusal: "tooManyRequests" } : reply));
  expect(ruleOf([put])).toBe("entry-without-call");
});

test("a kind of write that is always shed is reported, but a single refusal is not", () => {
  const { propose } = Proposals.prototype;
  const steps = [call({ op: "auth", change: "addRole", role: "r" })];
  let refusals = 1;
  vi.spyOn(Proposals.prototype, "propose").mockImplementation(function (this: Proposals, request, options) {
    return request.type === "auth" && refusals-- > 0 ? "tooManyRequests" : propose.call(this, request, options);
  });
  expect(ruleOf(steps)).toBeUndefined();
  refusals = Number.POSITIVE_INFINITY;
  expect(ruleOf(steps)).toBe("never-answered");
});

test.each(["timedOut", "tooManyRequests", "noLeader", "notLeader", "leaderChanged", "unhealthy"] as const)(
  "a single read that a calm cluster refuses with %s is reported",
  (refusal) => {
    let refusals = 1;
    replaceReplies((reply) => (reply.answer.type === "hashKv" && refusals-- > 0 ? { ok: false, refusal } : reply));
    expect(ruleOf([call({ op: "hashKv", revision: 0 })])).toBe("wrong-reply");
  },
);

test("a read may time out at a member that is cut off, but not in a calm cluster", () => {
  const read = call({ op: "range", key: "a" });
  const wait: ServerStep = { step: "wait", ms: 2_000 };
  expect(ruleOf([{ step: "fault", fault: { fault: "isolate", target: "n1" } }, read, wait])).toBeUndefined();
  expectFound("wrong-reply", [wait, read, wait], {}, () => vi.spyOn(Reads.prototype, "proven").mockReturnValue([]));
});

test("a run without a membership change still shows that strictReconfig misjudges the connections", () => {
  expectFound("unsafe-request-accepted", [{ step: "wait", ms: 6_000 }], { settings: {} }, () =>
    vi.spyOn(PeerLinks.prototype, "connectedSince").mockReturnValue(undefined),
  );
});

/** The plan holds, and breaks the rule once `plant` has changed the core. */
function expectFound(rule: string, steps: readonly ServerStep[], changes: Partial<ServerSetup>, plant: () => void) {
  expect(ruleOf(steps, changes)).toBeUndefined();
  plant();
  expect(ruleOf(steps, changes)).toBe(rule);
}

const puts = Array.from({ length: 6 }, () => put);

test("a log that is never compacted is reported", () => {
  expectFound("never-rests", puts, { settings: { snapshotEntries: 2 } }, () =>
    vi.spyOn(Snapshots.prototype, "maybeCompactLog").mockReturnValue(),
  );
});

test("segments that are never removed are reported", () => {
  const large = call({ op: "put", key: "a", value: "v".repeat(1_100) });
  const steps = Array.from({ length: 6 }, () => large);
  expectFound("never-rests", steps, { settings: { snapshotEntries: 2, segmentBytesMax: 1_024 } }, () =>
    vi.spyOn(LogStore.prototype, "compact").mockReturnValue([]),
  );
});

const retentions = [{ autoCompactionRevisions: 3 }, { autoCompactionPeriodMs: 1_000 }];

test.each(retentions)("history that outlives %o is reported", (settings) => {
  expectFound("never-rests", puts, { settings }, () =>
    vi.spyOn(AutoCompaction.prototype, "tick").mockReturnValue(undefined),
  );
});

test.each(retentions)("history that is compacted despite %o is reported", (settings) => {
  const { tick } = AutoCompaction.prototype;
  const steps = puts.flatMap((step): ServerStep[] => [step, { step: "wait", ms: 300 }]);
  expectFound("compacted-too-early", steps, { settings }, () =>
    vi.spyOn(AutoCompaction.prototype, "tick").mockImplementation(function (this: AutoCompaction, view) {
      const wanted = tick.call(this, view);
      return wanted && { ...wanted, revision: view.currentRevision };
    }),
  );
});

test("a stream that stays open after its close is reported", () => {
  expectFound("never-rests", [{ step: "watch", member: "n1", key: "a" }], {}, () =>
    vi.spyOn(StreamRequestHandler.prototype, "close").mockReturnValue(),
  );
});

test("a single read without any reply is reported if its client waits", () => {
  const { push } = Outbox.prototype;
  let losses = 1;
  expectFound("never-answered", [call({ op: "hashKv", revision: 0 })], { finalCheck: "awaitCalls" }, () =>
    vi.spyOn(Outbox.prototype, "push").mockImplementation(function (this: Outbox, output) {
      const isHash = output.type === "reply" && output.reply.ok && output.reply.answer.type === "hashKv";
      if (!isHash || losses-- <= 0) push.call(this, output);
    }),
  );
});

test.each([{ corruptCheckMs: 300 }, { compactHashCheckMs: 300 }, { initialCorruptCheck: true }])(
  "members with %o that ignore hash messages are reported",
  (settings) => {
    expectFound("corruption-missed", [put], { settings }, () =>
      vi.spyOn(CorruptionCheck.prototype, "handle").mockReturnValue(undefined),
    );
  },
);

test("a quota that is measured only at the start is reported", () => {
  expectFound("quota-ignored", [put], { settings: { quotaBytes: 100_000 } }, () =>
    vi.spyOn(Quota.prototype, "tick").mockReturnValue(),
  );
});

test("a transfer that never ends while its leader is cut off is reported", () => {
  // The check cuts off n2 with this seed, so these steps make it the leader.
  const toN2 = (["n1", "n3"] as const).map((member) => ({ ...call({ op: "moveLeader", id: 2 }), member }));
  expectFound("never-answered", toN2, {}, () => vi.spyOn(LeadershipTransfers.prototype, "settle").mockReturnValue());
});

test("a call that waits for its token without a timeout is reported", () => {
  const steps = [
    call({ op: "auth", change: "addUser", user: "root", password: "p" }),
    call({ op: "auth", change: "addRole", role: "root" }),
    call({ op: "auth", change: "grantRole", user: "root", role: "root" }),
    call({ op: "auth", change: "enable" }),
  ];
  expectFound("never-answered", steps, {}, () => vi.spyOn(Authenticator.prototype, "tick").mockReturnValue());
});
