/*
 * Programs that the simulation cannot compile, or cannot run to their end. A small tree stands in for etcd.
 */

import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import { advance } from "../../../sim/machine/watchdog.ts";
import { etcdPlanOf } from "../../../sim/targets/etcd/builds.ts";
import { buildsOfTarget } from "../../../sim/targets/etcd/etcd-builds.ts";
import { etcd } from "../../../sim/targets/etcd/server.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { GuestWorld } from "../../../sim/world/world.ts";
import { catchOutput } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { treeWith } from "./etcd-tree.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

const program = `package etcdmain
import ("os"; "slices")
var count int
var kept [][]byte
//go:noinline
func spin() { for { count++ } }
//go:noinline
func hoard() { for { kept = append(kept, make([]byte, 64<<20)) } }
func Main(arguments []string) {
	if slices.Contains(arguments, "--version") { return }
	if slices.Contains(arguments, "--spin") { spin() }
	if slices.Contains(arguments, "--hoard") { hoard() }
	println("no such luck")
	os.Exit(1)
}`;

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test("a loop, a lack of memory and a failed start each end their run with the reason", { timeout: buildMsMax }, async ({
  skip,
}) => {
  skip(whyNoGo() !== undefined, whyNoGo());
  const files = { "server/go.mod": "module go.etcd.io/etcd/server/v3\ngo 1.22\n", "server/etcdmain/main.go": program };
  const tree = temporaryFolder(files);
  vi.stubEnv("FAULTLINE_CACHE", join(tree, ".cache"));
  catchOutput();
  const [builds = [], steady] = [await buildsOfTarget(`etcd@${tree}`), scenarioNamed("steady")];
  if (steady === undefined) throw new Error("the scenario is missing");
  const plan = etcdPlanOf(steady, 1, builds);
  const planWith = (flag: string) => ({
    ...plan,
    members: plan.members.map((member) => ({ ...member, flags: [flag] })),
  });
  const reasonOf = async (flag: string) => {
    const { verdict, checks } = await guestScope.run(planWith(flag));
    return `${verdict}: ${checks.at(-1)?.detail}`;
  };

  const looping = new GuestWorld(planWith("--spin"), etcd);
  looping.start();
  expect(advance(looping, 3_000)).toMatch(/no goroutine yields .* in n1:.*etcdmain\.Main.*main\.go:11/s);
  expect(await reasonOf("--hoard")).toMatch(/^unknown: n1 needs more than 512 MiB.*etcdmain\.hoard/s);
  expect(await reasonOf("--other")).toMatch(/^unknown: n1 does not start: no such luck \(exit code \d+\)$/);
});

test("a tree that does not compile shows the compiler's message", { timeout: buildMsMax }, async ({ skip }) => {
  skip(whyNoGo() !== undefined, whyNoGo());
  const tree = treeWith("func Main(arguments []string) { missing() }");
  vi.stubEnv("FAULTLINE_CACHE", temporaryFolder());
  catchOutput();
  await expect(buildsOfTarget(`etcd@${tree}`)).rejects.toThrow(
    /does not compile.*my etcd\/server\/etcdmain\/main\.go:2.*undefined: missing/s,
  );
});
