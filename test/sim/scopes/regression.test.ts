import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parsePlan } from "../../../scenarios/plan/plan-format.ts";
import { runPlan } from "../../../sim/scopes/cluster/runner.ts";
import { root } from "../../tidy/sources.ts";
import { expectTrueSteps } from "../../worlds/true-steps.ts";

const folder = join(root, "scenarios/catalog/regression");
const plans = readdirSync(folder).filter((file) => file.endsWith(".json"));

/** The rule that each plan protects. The comment says what broke. */
const rules: { readonly [plan: string]: string } = {
  // Every second member was a learner. The operator listed alarms at a voter, but sent each request to disarm to a
  // learner. The NOSPACE alarm stayed.
  "alarm-is-disarmed-at-a-voter": "The operator disarms an alarm at the member that listed it.",
  // A leader had no place for another read, and answered a forwarded renewal at once. It had not applied the grant yet,
  // so it reported a live lease as expired.
  "busy-leader-proves-renewals":
    "A leader drops a forwarded lease call that cannot wait for its proof. The follower repeats it.",
  // A client closed its stream while the member loaded a snapshot. The close waited for the load, and a keep-alive that
  // had waited longer was answered first.
  "closed-stream-gets-no-reply": "The close of a stream does not wait for the load of a snapshot.",
  // A leader learned in one step that a follower needed a snapshot and that another member led a newer term. It sent
  // the snapshot in that term. The follower saw two leaders in one term and stopped.
  "deposed-leader-sends-no-snapshot": "A deposed leader discards everything that it was about to send as a leader.",
  // The answer to a progress request filled a stream just before a tick, and its client took it just after that tick.
  // The member rightly sent no notice, but the rule saw only the empty stream.
  "full-stream-misses-a-notice": "A stream that is full at a tick needs no progress notice in it.",
  // A read and the end of a lease both waited for a quorum to return. The read showed the keys of the lease, and the
  // check reported them as late.
  "lease-ends-only-with-a-quorum": "A member that starts while a call waits may prolong a lease for that call.",
  // A learner held a new watch stream while it loaded a snapshot. A rule of the simulator took the missing refusal for
  // an admission.
  "loading-learner-holds-a-stream": "The rules check a request only if it was all the work of its step.",
  // A learner held a request to transfer the leadership for the same reason, and a rule took it for accepted.
  "loading-learner-holds-a-transfer": "The rules check a request only if it was all the work of its step.",
  // An operator requested two membership changes in one step. The leader had already made one of them and refused both.
  // The operator took the refusal for success and started a member that had never been added.
  "refused-change-starts-nobody":
    "A membership change is complete when the member list shows it. A refusal proves nothing.",
  // Two members lost state. The second had registered the new incarnation of the first and lost that registration. An
  // old acknowledgement of the first then counted together with new ones.
  "registered-before-another-forgot":
    "A recovering member asks in two rounds, and only the answers of the second count as registrations.",
  // A member received entries and the last part of a snapshot in one step. It treated the entries as written once the
  // snapshot was installed. The next entry left a gap in the log, and the member stopped.
  "snapshot-behind-unwritten-entries": "A member writes received entries before a snapshot replaces them.",
  // A member was down while the others were replaced, and did not answer a new member that it did not know. The new
  // member needed that answer before it could vote, so no leader was elected.
  "stranger-is-not-answered":
    "A member answers the questions of a starting member even if it does not know that member.",
  // A follower's request for a read index was lost, and the read timed out. Raft kept its place. Once all places were
  // taken, the follower served no linearizable read until the leader changed.
  "timed-out-read-frees-its-place": "A read that times out is cancelled in Raft too.",
  // Only a member that the operator did not ask had applied the addition of two voters. The operator never started
  // them, and the cluster had no quorum without them.
  "unconfirmed-voter-is-started": "After healing, the simulator starts each voter that any member has listed for 5 s.",
  // A member that changes few keys in a step sent each revision with several keys in a reply of its own. A watch that
  // was behind never caught up.
  "watch-catches-up-in-small-steps": "A revision takes a reply of its own only if it would fill one.",
  // A watch that wanted none of the events it read was allowed only a few at a time. It never caught up with the
  // writers.
  "watch-reads-in-vain": "A watch may skip many unwanted events in one round.",
};

test("every saved plan has its rule", () => {
  expect(Object.keys(rules).map((name) => `${name}.json`)).toEqual(plans.sort());
});

test.each(Object.entries(rules))("%s: %s", (name) => {
  const reading = parsePlan(readFileSync(join(folder, `${name}.json`), "utf8"));
  if (!reading.ok) throw new Error(reading.error);
  const { verdict, checks } = runPlan(reading.plan, { recodeEvery: 1 });
  expect(checks.filter((check) => check.verdict !== "holds")).toEqual([]);
  expect(verdict).toBe("holds");
});

test.each(readdirSync(join(folder, "limits")))("the documented limit %s leaves a voter without a quorum", (file) => {
  const reading = parsePlan(readFileSync(join(folder, "limits", file), "utf8"));
  if (!reading.ok) throw new Error(reading.error);
  const run = runPlan(reading.plan);
  expectTrueSteps(run, file);
  const violated = run.checks.filter(({ verdict }) => verdict === "violated");
  expect(violated.filter(({ name }) => name !== "progress")).toMatchObject([{ name: "final-reads" }]);
});
