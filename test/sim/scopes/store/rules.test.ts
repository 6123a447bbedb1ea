/*
 * Each rule of the store scope can fail: one plan holds on the unchanged core, and breaks the rule when a method of core
 * is replaced.
 */
import { afterEach, expect, test, vi } from "vitest";
import { StateMachine } from "../../../../core/apply/state-machine.ts";
import { AuthStore } from "../../../../core/auth/auth-store.ts";
import { TokenTable } from "../../../../core/auth/token-table.ts";
import { leaseIdOf } from "../../../../core/index.ts";
import { Lessor } from "../../../../core/lease/lessor.ts";
import { Compaction } from "../../../../core/mvcc/compaction.ts";
import { Store } from "../../../../core/mvcc/store.ts";
import { Quota } from "../../../../core/server/requests/quota.ts";
import { StepBudget } from "../../../../core/step-budget.ts";
import { WatchHub } from "../../../../core/watch/hub.ts";
import { WatchReplies } from "../../../../core/watch/replies.ts";
import { runSteps } from "../../../../sim/scopes/steps/run-steps.ts";
import type { Rule } from "../../../../sim/scopes/store/rules/expect.ts";
import { storeScope } from "../../../../sim/scopes/store/scope.ts";
import { all, call, enableAuthentication, planOf, put } from "./store-kit.ts";

afterEach(() => void vi.restoreAllMocks());

const stream = { member: "n1", stream: 1 } as const;
const plan = planOf(
  [
    { step: "watch", ...stream, ...all },
    { step: "stall", ...stream },
    call({ op: "leaseGrant", lease: "1", ttlSeconds: 4 }),
    call({ ...put("a"), lease: "1" }),
    call({ ...put("a"), prevKv: true }),
    { step: "inspect", member: "n1" },
    { step: "inspect", member: "n1" },
    { step: "resume", ...stream },
    { step: "watch", ...stream, ...all, revisionBack: 1 },
    ...[1_000, 1_000, 4_000].map((ms) => ({ step: "tick", ms }) as const),
    { step: "damagedEntry", member: "n1" },
    call({ op: "compact", revisionBack: 0 }),
    call({ op: "fill", prefix: "k", keys: 20, value: "v" }),
    ...enableAuthentication,
    call({ op: "login", user: "root", password: "p" }),
  ],
  { keysPerStepMax: 8, watchRepliesMax: 1, leaseCheckpoints: true, leaseCheckpointMs: 500 },
);

const skipped = {
  id: undefined,
  result: undefined,
  changes: [],
  published: undefined,
  reconfigured: false,
  operation: undefined,
};

/** The validator has no method to replace. Planted bugs cover its rule, such as `put-ignores-its-lease-silently`. */
const faults: { readonly [Name in Exclude<Rule, "wrong-validation">]: () => void } = {
  "wrong-answer": () => vi.spyOn(Store.prototype, "get").mockReturnValue(undefined),
  "wrong-state": () => vi.spyOn(Lessor.prototype, "detach").mockReturnValue(),
  "wrong-permission": () => vi.spyOn(AuthStore.prototype, "rightsOf").mockReturnValue(undefined),
  "wrong-identity": () => vi.spyOn(TokenTable.prototype, "assign").mockReturnValue(),
  "wrong-quota": () => vi.spyOn(Quota.prototype, "check").mockReturnValue("refuse"),
  "hashes-differ": () => vi.spyOn(AuthStore.prototype, "hash").mockReturnValueOnce(1),
  "wrong-event": () => vi.spyOn(WatchReplies.prototype, "events").mockReturnValueOnce(1),
  "wrong-watch-reply": () => vi.spyOn(WatchReplies.prototype, "answer").mockReturnValue(),
  "watch-limit-exceeded": () => vi.spyOn(WatchReplies.prototype, "hasRoom").mockReturnValue(true),
  "watch-waits": () => vi.spyOn(WatchHub.prototype, "drained").mockReturnValue(),
  "lease-ends-early": () => vi.spyOn(Lessor.prototype, "expired").mockReturnValue([leaseIdOf(1n)]),
  "lease-ends-late": () => vi.spyOn(Lessor.prototype, "expired").mockReturnValue([]),
  "checkpoint-missing": () => vi.spyOn(Lessor.prototype, "checkpointsDue").mockReturnValue([]),
  "damaged-entry-accepted": () => vi.spyOn(StateMachine.prototype, "apply").mockReturnValue(skipped),
  "work-never-ends": () => vi.spyOn(Compaction.prototype, "advance").mockReturnValue(),
  "step-too-large": () => vi.spyOn(StepBudget.prototype, "mayWrite", "get").mockReturnValue(true),
};

test("the plan holds on the unchanged core", () => {
  expect(runSteps(storeScope, plan).broken).toBeUndefined();
});

test.each(Object.entries(faults))("a faulty core breaks the rule %s", (rule, plant) => {
  plant();
  expect(runSteps(storeScope, plan).broken).toMatchObject({ rule });
});

test("a failure names the member, the operation and the difference", () => {
  faults["wrong-answer"]();
  const run = runSteps(storeScope, plan);
  expect(run.broken?.text).toMatch(
    /^n1 at index 4: put "a" = "v": answer.prevKv: expected \{key: "a".*, got nothing\n/,
  );
});
