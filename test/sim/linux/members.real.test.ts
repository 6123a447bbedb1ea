/*
 * The targets `faultline-native` and `etcd` of the simulator: how they find their programs, and what their plans record.
 */

import { chmodSync } from "node:fs";
import { join } from "node:path";
import { afterEach, assert, beforeEach, expect, test, vi } from "vitest";
import { exerciseNames, procedureNames } from "../../../scenarios/plan/exercises.ts";
import { PlanSearch } from "../../../scenarios/search/plan-search.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { withRecordedBuilds } from "../../../sim/search/recorded-builds.ts";
import { programOf } from "../../../sim/targets/etcd/etcd-program.ts";
import { guestOfTarget, withPresentBuilds } from "../../../sim/targets/guest-targets.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { whyNoStockEtcd } from "../../chaos/cluster/stock-etcd.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNotNative } from "./native.ts";

beforeEach(({ skip }) => skip(whyNotNative() !== undefined, whyNotNative()));
afterEach(() => void vi.unstubAllEnvs());

const native = { files: [], processor: "any" };

test.each([
  ["FAULTLINE_ETCD", "gone", /gone does not exist; install etcd-server or set FAULTLINE_ETCD/],
  ["FAULTLINE_ETCD", "text", /text is not an executable file/],
  ["FAULTLINE_ETCD", "script", /script is a script/],
  ["FAULTLINE_ETCD", "/bin/true", /true --version prints no version of etcd/],
  ["FAULTLINE_MEMBER", "gone", /FAULTLINE_MEMBER: .*gone does not exist/],
  ["FAULTLINE_MEMBER", "script", /script has no bundle etcd.cjs/],
])("%s=%s is refused", async (variable, file, message) => {
  const folder = temporaryFolder({ text: "", script: "#!/bin/sh\n" });
  chmodSync(join(folder, "script"), 0o700);
  vi.stubEnv(variable, file.startsWith("/") ? file : join(folder, file));
  await expect(guestOfTarget(variable === "FAULTLINE_ETCD" ? "etcd" : "faultline-native")).rejects.toThrow(message);
});

test.each([
  ["faultline-native", "wasm"],
  ["etcd", "wasm"],
  ["etcd@3.7.5", "native"],
] as const)("--target %s refuses --guest %s", async (target, kind) => {
  await expect(guestOfTarget(target, kind)).rejects.toThrow(`--guest ${kind} does not apply to --target ${target}`);
});

test.for(["faultline-native", "etcd"])("%s gets only the flags that it knows", async (target, { skip }) => {
  skip(target === "etcd" && whyNoStockEtcd !== undefined, whyNoStockEtcd);
  const guest = await guestOfTarget(target);
  assert(guest?.kind === "etcd" && guest.builds[0] !== undefined);
  const member = { config: {}, flags: ["--max-txn-ops=9", "--no-such=1"] };
  const { flags, changed } = programOf({ ...guest.builds[0], members: [] }).settingsOf(member);
  expect([flags.at(-1), changed]).toEqual(["--max-txn-ops=9", [{ given: "--no-such=1" }]]);
});

test("a plan names the binary on which it ran, and takes no other in silence", async () => {
  const { planOf, searched, selection } = subjectOf({
    kind: "etcd",
    builds: [{ source: "/gone/etcd", version: "3.6.0", hash: "0", native }],
  });
  const plan = planOf(searched, 1);
  expect(selection).toEqual({ FAULTLINE_ETCD: "/gone/etcd" });
  await expect(withPresentBuilds(plan)).rejects.toThrow("/gone/etcd, which does not exist here: give --target etcd");
  expect(() => withRecordedBuilds(plan)).toThrow("/gone/etcd is no longer the build 0");
});

test("a short search of the member has each loss of a disk, each exercise and procedure, and the ends of its topics", () => {
  const builds = [{ source: "faultline", command: "faultline", version: "0", hash: "0", native }];
  const { searched: scenario, profile } = subjectOf({ kind: "etcd", builds });
  const search = new PlanSearch({
    scenario,
    profile,
    firstSeed: 1,
    seedStep: 1,
    randomOf: (seed) => new SimRandom(seed),
  });
  const plans = Array.from({ length: 24 }, () => search.next());
  const faults = plans.flatMap((plan) => plan.faults.map(({ fault }) => fault.fault));
  expect(faults).toEqual(expect.arrayContaining(["restoreDisk", "rollBackDisk", "damageLog", "wipeDisk", "stall"]));
  expect(new Set(plans.flatMap(({ exercises }) => exercises?.after ?? []))).toEqual(new Set(exerciseNames));
  expect(new Set(plans.flatMap(({ exercises }) => exercises?.procedures ?? []))).toEqual(new Set(procedureNames));
  const leaving = plans.find(({ features }) => features?.includes("faults-of/leaving-members"));
  expect(leaving?.faults.map(({ fault }) => fault.fault)).toContain("killAll");
});
