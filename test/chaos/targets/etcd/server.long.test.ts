/*
 * Drills on a server that a command template starts.
 */

import { expect, onTestFinished, test, vi } from "vitest";
import { faultlineCommand } from "../../../../chaos/cluster/programs.ts";
import { probeMachine } from "../../../../chaos/drill/target.ts";
import { runDrill } from "../../../../chaos/drill/world/world.ts";
import { seededRandom } from "../../../../chaos/member/random.ts";
import { has, needsOf, type ServerApi } from "../../../../chaos/targets/etcd/compatible/features.ts";
import { serverTarget } from "../../../../chaos/targets/etcd/compatible/server.ts";
import { shellWord } from "../../../../core/text.ts";
import { rareCommits } from "../../../../scenarios/catalog/topics/search-scenario.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { patientPlanOf } from "../../drill/patient-plan.ts";

const { signal } = new AbortController();
const { command, args } = faultlineCommand("etcd");
const urls =
  "--listen-client-urls {client-url} --advertise-client-urls {client-url} --listen-peer-urls {listen-peer-url}";
const member = (more = ""): string =>
  `${[command, ...args].map(shellWord).join(" ")} --data-dir {data-dir} ${urls} ${more}`;

async function probeServer(template: string) {
  const logFile = `${temporaryFolder()}/log`;
  return (await serverTarget({ template }).examine?.({ signal, logFileOf: () => logFile }))?.api;
}

const addingFlag = (plan: Plan): Plan => ({
  ...plan,
  members: plan.members.map((it) => ({ ...it, flags: ["--max-txn-ops=9", ...rareCommits] })),
});

test("the probe finds exactly the feature that a server refuses", async () => {
  expect(await probeServer(member("--max-txn-ops=1"))).toEqual({
    lacking: { txn: expect.stringContaining("too many operations") },
    hasOwnKeys: false,
  });
});

test("a command that ends at once is reported with its output", async () => {
  await expect(probeServer("echo broken {client-url} {data-dir}")).rejects.toThrow(
    /ended while the cluster started.*broken/s,
  );
});

test("a server inherits the environment, except for the variables of its flags", async () => {
  const variables = { SHOW: "echo", JAVA_HOME: "/java", ETCD_NAME: "a", ETCD_QUOTA: "1", ETCD_OTHER: "kept" };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const template = `sh -c '$0 "$JAVA_HOME/$ETCD_NAME/$ETCD_QUOTA/$ETCD_OTHER"' $SHOW --quota=2 {etcd-flags}`;
  await expect(probeServer(template)).rejects.toThrow("/java///kept");
});

test("a correct server holds with the few calls and fields of a server like kine", async () => {
  const lacking = {
    delete: "",
    txn: "",
    versions: "",
    leases: "",
    hashes: "",
    guardedDeleteOfNew: "",
    plainEvents: "",
  };
  const api: ServerApi = { lacking, hasOwnKeys: true };
  const target = serverTarget({ template: member(), api });
  const faults = [
    { atMs: 300, fault: { fault: "isolate", target: "n2" } },
    { atMs: 900, fault: { fault: "kill", target: "n3", powerLoss: false } },
  ] as const;
  expect(target.fit(patientPlanOf({ faults: faults.slice(0, 1), safetyMs: 1_000 }))).toHaveProperty("problem");
  const plan = target.fit(addingFlag(patientPlanOf({ load: "all", faults, safetyMs: 1_000 })));
  if ("problem" in plan) throw new Error(plan.problem);
  expect(plan.faults).toMatchObject([{ fault: { fault: "kill", target: "n1" } }]);
  const operations = plan.clients.flatMap(({ calls }) => calls.map(({ operation }) => operation));
  expect(operations.filter((operation) => !has(api, ...needsOf(operation)))).toEqual([]);
  const folder = temporaryFolder();
  const rest = { random: seededRandom("server"), sink() {}, logFileOf: () => `${folder}/log`, signal };
  const { checks, history } = await runDrill({ plan, target, ...(await probeMachine(target, "proxy")), ...rest });
  expect(checks.filter(({ verdict }) => verdict === "violated")).toEqual([]);
  expect(checks).toContainEqual(expect.objectContaining({ name: "linearizable", verdict: "holds" }));
  expect(history.filter(({ type }) => type === "flag")).toMatchObject([{ given: "--max-txn-ops=9" }]);
  expect(checks.map(({ name }) => name)).not.toContain("replicas");
});
