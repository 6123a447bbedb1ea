import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { Supervisor } from "../../../chaos/cluster/process/supervisor.ts";
import { programTarget } from "../../../chaos/drill/targets/program.ts";
import { probeMachine } from "../../../chaos/drill/targets/target.ts";
import { runDrill } from "../../../chaos/drill/world/world.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { type PlannedExercises, procedureNames } from "../../../scenarios/plan/exercises.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { bugsFolder, readBugs } from "../../../sim/campaign/bugs/planted-bugs.ts";
import { withPlantedMember } from "../../../sim/commands/planted-member.ts";
import { stockEtcd, whyNoStockEtcd } from "../stock-etcd.ts";
import { drillPlanOf, etcdTarget, ownTarget } from "./drill-plan.ts";

const files = new Supervisor();
afterAll(() => files.close());

/** Returns the check `exercises` of a run without faults. Its members accept larger requests than by default. */
async function exercised(
  planned: Partial<PlannedExercises>,
  members = 1,
  changes: Partial<Plan> = {},
  target = ownTarget,
) {
  const logs = files.temporaryDirectory("faultline-exercises-");
  const plan = drillPlanOf([], 100, members);
  const { checks } = await runDrill({
    plan: {
      ...plan,
      members: plan.members.map((member) => ({
        ...member,
        config: { requestBytesMax: 2_500_000 },
        flags: ["--bcrypt-cost=4"],
      })),
      ...changes,
      exercises: { during: [], after: [], pauseMs: 10, gatewayPercent: 0, procedures: [], ...planned },
    },
    target,
    ...(await probeMachine(target, "proxy")),
    random: seededRandom("exercises"),
    sink: () => undefined,
    logFileOf: (member) => join(logs, `${member}.log`),
    signal: new AbortController().signal,
  });
  return checks.find(({ name }) => name === "exercises");
}

test("a correct member keeps its state through every procedure", async () => {
  const check = await exercised({ after: ["records", "keys"], procedures: procedureNames });
  expect(check).toMatchObject({ verdict: "holds" });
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
  const root = { client: 1, home: 0, timeoutMs: 5_000, failover: true, user: "root", calls };
  const check = await exercised({ after: ["records", "leases"] }, 1, { clients: [root], watches: [] });
  expect(check).toMatchObject({ verdict: "holds" });
});

test("exercises include a learner that was promoted automatically, and now leads", async () => {
  const config = { promoteLearners: true, strictReconfig: false };
  const members = drillPlanOf([], 0, 2).members.map((member, slot) =>
    slot === 1 ? { ...member, config, joins: true as const } : { ...member, config },
  );
  const faults = [
    { atMs: 100, fault: { fault: "addMember", target: "n2", learner: true } },
    { atMs: 4_000, fault: { fault: "transferLeader", target: "n2" } },
  ] as const;
  const phases = { safetyMs: 7_000, progressBoundMs: 15_000, settleMs: 0 };
  const check = await exercised({ after: ["administration", "administration"] }, 1, { members, faults, phases });
  expect(check).toMatchObject({ verdict: "holds" });
});

test("the metrics of a member are right if the user has enabled API v2", async () => {
  const members = drillPlanOf([], 0, 1).members.map((member) => ({ ...member, flags: ["--enable-v2=true"] }));
  expect(await exercised({ after: ["monitoring"] }, 1, { members })).toMatchObject({ verdict: "holds" });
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
  const check = await exercised({ after: ["rights"] }, 1, {}, programTarget(ownProgram, { tls: true }));
  expect(check).toMatchObject({ verdict: "holds" });
});

const isLate = (check: CheckResult | undefined): boolean =>
  check?.violations.some(({ rule }) => rule.endsWith("-when-healed")) === true;

test.skipIf(whyNoStockEtcd !== undefined)(
  `etcd before 3.7 applies a refused transaction at the other members, which has one cause ${whyNoStockEtcd ?? ""}`,
  async () => {
    // No story of `during` ends within this phase, so only the last story runs.
    const phases = { safetyMs: 0, progressBoundMs: 15_000, settleMs: 0 };
    const run = () => exercised({ during: ["keys"] }, 3, { clients: [], watches: [], phases }, etcdTarget());
    let check = await run();
    // A slow machine can miss the time limit of an earlier story, which ends the exercises.
    for (let repeats = 0; repeats < 2 && (check?.verdict === "unknown" || isLate(check)); repeats++)
      check = await run();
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
  ["snapshot-hash-misses-first-pages", { after: ["backups"] }, "snapshot-damaged"],
])("the exercises find the bug %s", async (name, planned, rule) => {
  const bug = bugs.find((each) => each.name === name);
  if (bug === undefined) throw new Error(`the planted bug ${name} is missing`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const check = await withPlantedMember(bug, (member) => {
    vi.stubEnv("FAULTLINE_MEMBER", member);
    return exercised(planned);
  });
  expect(new Set(check?.violations.map((violation) => violation.rule))).toEqual(new Set([rule]));
});
