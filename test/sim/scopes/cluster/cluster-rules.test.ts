/*
 * Each case runs one plan twice: with correct members, and with members that ignore a setting or an input, or whose
 * outputs are changed. Only the second run may break a rule.
 */
import { expect, test } from "vitest";
import {
  type Input,
  indexOf,
  type MemberConfig,
  type MemberStart,
  type SnapshotChunk,
  startMember,
  utf8Encode,
} from "../../../../core/index.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import type { Plan, PlannedOperation } from "../../../../scenarios/plan/plan.ts";
import type { StartMember } from "../../../../sim/scopes/cluster/machine/host-world.ts";
import { World } from "../../../../sim/scopes/cluster/world.ts";
import { quietPlan } from "./quiet-plan.ts";

interface Case {
  readonly rule: string;
  readonly config?: Partial<MemberConfig>;
  readonly faults?: readonly PlannedFault[];
  /** A client at each voter calls this three times from 3 s on. */
  readonly operation?: PlannedOperation;
  readonly faulty: StartMember;
}

const withConfig = (config: Partial<MemberConfig>) => (start: MemberStart) =>
  startMember({ ...start, config: { ...start.config, ...config } });

const withSteps =
  (edit: { readonly ignores?: Input["type"]; readonly chunk?: Partial<SnapshotChunk> }) => (start: MemberStart) => {
    const started = startMember(start);
    if (!started.ok) return started;
    const stepAll = started.member.stepAll.bind(started.member);
    started.member.stepAll = (inputs) =>
      stepAll(inputs.filter(({ type }) => type !== edit.ignores)).map((output) =>
        output.type === "sendMessage" && output.message.type === "snapshotChunk"
          ? { ...output, message: { ...output.message, ...edit.chunk } }
          : output,
      );
    return started;
  };

function withOwnRecord(start: MemberStart) {
  start.backend.put("cluster", utf8Encode("owner"), utf8Encode(start.identity.name));
  return startMember(start);
}

/** The member is not told that a lost connection is back. */
function withoutReconnects(start: MemberStart) {
  const started = startMember(start);
  if (!started.ok) return started;
  const stepAll = started.member.stepAll.bind(started.member);
  const isReconnect = (input: Input) =>
    input.type === "peerLink" && input.connected && input.nowMs > start.nowMs + 2_000;
  started.member.stepAll = (inputs) => stepAll(inputs.filter((input) => !isReconnect(input)));
  return started;
}

/** n1 runs that release, but reports the default one to its cluster. */
const withUnreportedRelease = (version: string) => (start: MemberStart) => {
  const started = startMember(start);
  if (started.ok && start.identity.name === "n1")
    Object.defineProperty(started.member, "identity", { value: { ...start.identity, version } });
  return started;
};

const put: PlannedOperation = { op: "put", key: "k", value: "v" };
const snapshot = {
  config: { snapshotEntries: 1, snapshotCatchUpEntries: 0 },
  faults: [at(2_000).kill("follower"), at(4_000).restart("all")],
  operation: put,
};
const lagging = (catchUpBytesMax: number) => ({
  config: { ...snapshot.config, catchUpBytesMax },
  faults: [at(2_900).pause("follower"), at(4_000).resume("all")],
  operation: put,
});
const learner = at(1_500).addLearner("n4");
const ignoresLinks = { config: { strictReconfig: false }, faulty: withSteps({ ignores: "peerLink" }) };

const cases: readonly Case[] = [
  { rule: "state-differs", faulty: withOwnRecord },
  {
    rule: "version-overdue",
    faults: [at(2_000).killAll(), at(2_001).restart("all"), at(3_500).enableDowngrade("3.6.0")],
    faulty: (start) => withConfig(start.segments.length > 0 ? { versionCheckMs: 0 } : {})(start),
  },
  { rule: "version-too-high", faulty: withUnreportedRelease("3.5.0") },
  { rule: "release-overdue", faults: [at(2_000).transferLeader("n1")], faulty: withUnreportedRelease("3.99.0") },
  {
    rule: "writes-not-forwarded",
    faults: [at(1_000).disarmAlarms(), at(2_150).isolate("follower"), at(2_250).healNetwork()],
    operation: put,
    faulty: withoutReconnects,
  },
  { rule: "answer-without-quorum", operation: { op: "range", key: "k" }, faulty: withConfig({ leaseReads: true }) },
  { rule: "snapshot-mislabelled", ...snapshot, faulty: withSteps({ chunk: { snapshotIndex: indexOf(99) } }) },
  { rule: "snapshot-floods-link", ...snapshot, faulty: withSteps({ chunk: { chunk: 8 } }) },
  { rule: "needed-entries-dropped", ...lagging(1_000_000), faulty: withConfig({ catchUpBytesMax: 0 }) },
  { rule: "log-kept-too-long", ...lagging(300), faulty: withConfig({ catchUpBytesMax: 1_000_000 }) },
  {
    rule: "alarm-overdue",
    faults: [at(2_000).fillDisk("leader")],
    operation: put,
    faulty: withSteps({ ignores: "diskSpace" }),
  },
  {
    rule: "promotion-overdue",
    config: { promoteLearners: true, strictReconfig: false },
    faults: [learner],
    faulty: withConfig({ promoteLearners: false }),
  },
  {
    rule: "checkpoint-overdue",
    config: { leaseCheckpoints: true, leaseCheckpointMs: 200 },
    operation: { op: "leaseGrant", lease: "1", ttlSeconds: 60 },
    faulty: withConfig({ leaseCheckpoints: false }),
  },
  {
    rule: "write-sent-to-lost-leader",
    ...ignoresLinks,
    faults: [learner, at(2_950).isolate("leader")],
    operation: put,
  },
  {
    rule: "promotion-unchecked",
    ...ignoresLinks,
    faults: [learner, at(2_000).transferLeader("n2"), at(2_950).isolate("n2"), at(3_010).promoteMember("n4")],
  },
  {
    rule: "unsafe-request-accepted",
    faults: [at(5_500).kill("n3"), at(6_000).addVoter("n4")],
    faulty: withConfig({ strictReconfig: false }),
  },
  { rule: "safe-request-refused", faults: [at(6_000).addVoter("n4")], faulty: withSteps({ ignores: "peerLink" }) },
  {
    rule: "stream-request-unanswered",
    config: { requestTimeoutMs: 300 },
    faults: [at(2_950).isolate("n1")],
    operation: { op: "leaseKeepAlive", lease: "1" },
    faulty: withConfig({ requestTimeoutMs: 7_000 }),
  },
  {
    rule: "stream-ended-wrongly",
    operation: { op: "leaseKeepAlive", lease: "1" },
    config: { streamsMax: 1 },
    faulty: withSteps({ ignores: "streamClosed" }),
  },
  {
    rule: "promotion-too-early",
    ...ignoresLinks,
    faults: [learner, at(2_950).isolate("n4"), at(3_300).promoteMember("n4")],
    operation: put,
  },
];

function planOf({ faults = [], config, operation }: Case): Plan {
  const clients = [0, 1, 2].map((home) => {
    const calls =
      operation === undefined ? [] : [1, 2, 3].map((turn) => ({ id: 3 * home + turn, atMs: 3_010, operation }));
    return { client: home + 1, home, timeoutMs: 1_000, failover: false, calls };
  });
  return { ...quietPlan(faults, config), clients };
}

function brokenRule(plan: Plan, start: StartMember): string | undefined {
  const world = new World(plan, { startMember: start });
  world.run(plan.phases.safetyMs);
  return world.broken?.rule;
}

test.each(cases)("$rule is reported for a faulty member only", (each) => {
  expect(brokenRule(planOf(each), startMember)).toBeUndefined();
  expect(brokenRule(planOf(each), each.faulty)).toBe(each.rule);
});
