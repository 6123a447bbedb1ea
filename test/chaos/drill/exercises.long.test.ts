import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { programTarget } from "../../../chaos/targets/etcd/program.ts";
import { type PlannedExercises, procedureNames } from "../../../scenarios/plan/exercises.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { waitMsMax } from "../../kit/wait-until.ts";
import { bugsFolder, readBugs } from "../../planted/command/planted-bugs.ts";
import { withPlantedMember } from "../../planted/command/planted-member.ts";
import { stockEtcd, whyNoStockEtcd } from "../cluster/stock-etcd.ts";
import { etcdTarget, leadersOf, ownTarget } from "./drill-plan.ts";
import { type PatientOptions, patientPlanOf } from "./patient-plan.ts";
import { drill, now, type Stage, scriptedDrill } from "./scripted-drill.ts";

/** Its members accept larger requests than by default. */
function planOf(planned: Partial<PlannedExercises>, options: PatientOptions = {}): Plan {
  const plan = patientPlanOf({
    ...{ voters: 1, safetyMs: 100, config: { requestBytesMax: 2_500_000 }, flags: ["--bcrypt-cost=4"] },
    ...options,
  });
  return { ...plan, exercises: { during: [], after: [], pauseMs: 10, gatewayPercent: 0, procedures: [], ...planned } };
}

const random = () => seededRandom("exercises");
const checkOf = ({ checks }: RunResult) => checks.find(({ name }) => name === "exercises");

/** Returns the check `exercises` of a run without faults. */
const exercised = async (plan: Plan, target = ownTarget) => checkOf(await drill(plan, target, { random: random() }));

test("a correct member keeps its state through every procedure", async () => {
  const check = await exercised(planOf({ after: ["records", "keys"], procedures: procedureNames }));
  expect(check).toMatchObject({ verdict: "holds" });
});

test.each<[string, Partial<PlannedExercises>]>([
  ["obey the rights of each caller", { after: ["rights", "asRoot"] }],
  ["survive odd requests", { after: ["oddRequests", "administration", "watches"], procedures: ["crash"] }],
  ["learn each condition from a snapshot", { procedures: ["restart", "crash", "defragment"] }],
])("three correct members %s", async (_what, planned) => {
  const config = { snapshotEntries: 5, snapshotCatchUpEntries: 2, strictReconfig: false };
  const check = await exercised(planOf(planned, { voters: 3, config }));
  expect([check?.verdict, check?.violations]).toEqual(["holds", []]);
});

test("exercises act as root in a run whose users have enabled authentication", async () => {
  const operations = [
    { op: "auth", change: "addUser", user: "root", password: "root" },
    { op: "auth", change: "addRole", role: "root" },
    { op: "auth", change: "grantRole", user: "root", role: "root" },
    { op: "auth", change: "enable" },
    { op: "put", key: "k", value: "v" },
  ] as const;
  const calls = operations.map((operation, position) => ({ id: position + 1, atMs: 200, operation }));
  const root = { client: 1, home: 0, timeoutMs: waitMsMax, failover: true, user: "root", calls };
  const check = await exercised({ ...planOf({ after: ["records", "leases"] }), clients: [root], watches: [] });
  expect(check).toMatchObject({ verdict: "holds" });
});

test("exercises include a learner that was promoted automatically, and now leads", async () => {
  const options = { spares: 1, config: { promoteLearners: true }, safetyMs: waitMsMax };
  const script = async (stage: Stage): Promise<void> => {
    await stage.make(now.addLearner("n2"));
    // A learner refuses linearizable reads.
    await stage.until(() => stage.cluster.serves(1, waitMsMax), "the promotion");
    await stage.make(now.transferLeader("n2"));
    await stage.until(() => leadersOf(stage).includes("n2"), "the leader n2");
  };
  const plan = planOf({ after: ["administration", "administration"] }, options);
  expect(checkOf(await scriptedDrill(plan, ownTarget, script, { random: random() }))).toMatchObject({
    verdict: "holds",
  });
});

test("the metrics of a member are right if the user has enabled API v2", async () => {
  const plan = planOf({ after: ["monitoring"] }, { flags: ["--enable-v2=true"] });
  expect(await exercised(plan)).toMatchObject({ verdict: "holds" });
});

test("exercises hold over TLS, and ignore the proxy of the environment", async () => {
  const proxy = createServer((socket) => socket.destroy());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    proxy.close();
    vi.unstubAllEnvs();
  });
  vi.stubEnv("grpc_proxy", `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  vi.stubEnv("no_grpc_proxy", "other.invalid");
  const check = await exercised(planOf({ after: ["rights"] }), programTarget(ownProgram, { tls: true }));
  expect(check).toMatchObject({ verdict: "holds" });
});

test.skipIf(whyNoStockEtcd !== undefined)(
  `etcd before 3.7 applies a refused transaction at the other members, which has one cause ${whyNoStockEtcd ?? ""}`,
  async () => {
    // No story of `during` ends within this phase, so only the last story runs.
    const plan = planOf({ during: ["keys"] }, { voters: 3, safetyMs: 0 });
    const check = await exercised({ ...plan, watches: [] }, etcdTarget());
    const expected = /^etcd 3\.[0-6]\./.test(await stockEtcd.title()) ? ["refused-write-applied at keys"] : [];
    expect(check?.violations.map(({ rule, place }) => `${rule} at ${place}`)).toEqual(expected);
  },
);

const bugs = [join(import.meta.dirname, "exercise-bugs"), join(bugsFolder, "member")].flatMap((each) => readBugs(each));

test.each<[string, Partial<PlannedExercises>, string]>([
  ["defragmentation-skips-roles", { after: ["rights"], procedures: ["defragment"] }, "roles-change"],
  ["gateway-does-not-cancel", { after: ["queues"], gatewayPercent: 100 }, "cancelled-call-stays-when-healed"],
  ["grpc-limit-ignores-max-request-bytes", { after: ["keys"] }, "call-fails-when-healed"],
  ["lock-is-granted-after-lease-ended", { after: ["queues", "queues", "queues"] }, "granted-without-lease"],
  ["health-check-needs-a-user", { after: ["rights"] }, "unhealthy-when-healed"],
  // A WebSocket has no end of its request, so it takes several stories to choose another protocol.
  [
    "watch-ends-with-its-request-body",
    { after: Array(5).fill("watches"), gatewayPercent: 100 },
    "watch-ends-when-healed",
  ],
  ["v2-refresh-wakes-watches", { after: ["httpOptions"] }, "v2-watch-differs"],
  ["snapshot-hash-misses-first-pages", { after: ["backups"] }, "snapshot-damaged"],
])("the exercises find the bug %s", async (name, planned, rule) => {
  const bug = bugs.find((each) => each.name === name);
  if (bug === undefined) throw new Error(`the planted bug ${name} is missing`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const check = await withPlantedMember(bug, (member) => {
    vi.stubEnv("FAULTLINE_MEMBER", member);
    // Some of these bugs show only when a call reaches its time limit.
    const plan = planOf(planned, name.startsWith("v2-") ? { flags: ["--bcrypt-cost=4", "--enable-v2=true"] } : {});
    return exercised({ ...plan, phases: { ...plan.phases, progressBoundMs: 20_000 } });
  });
  expect(new Set(check?.violations.map((violation) => violation.rule))).toEqual(new Set([rule]));
});
