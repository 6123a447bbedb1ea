/*
 * An interrupted procedure leaves the cluster in an unknown state, such as without the quota that its follow-up expects.
 */
import { expect, test, vi } from "vitest";
import { realHost } from "../../../../../chaos/drill/exercise/drill-exercises.ts";
import { promiseOf } from "../../../../../chaos/drill/load/work-promises.ts";
import { atOnce } from "../../../../../scenarios/run/work.ts";
import { ExerciseRun } from "../../../../../scenarios/targets/etcd/exercise/exercise-run.ts";
import { SimRandom } from "../../../../../sim/machine/random.ts";

test("no exercise begins after an interruption", async () => {
  const touch = vi.fn(() => expect.unreachable("the cluster was used"));
  const exercises = { during: [], after: [], pauseMs: 1, gatewayPercent: 0, procedures: ["setQuota"] } as const;
  const run = new ExerciseRun({
    plan: { members: [], clients: [], phases: { safetyMs: 0, progressBoundMs: 1_000, settleMs: 0 }, exercises },
    random: new SimRandom(1),
    cluster: {
      ...realHost,
      ...{ nowMs: () => 0, later: touch, running: () => ["n1"], isVoter: () => true },
      ...{ hasCertificates: false, isOwn: true, operator: { stopDisarming: atOnce } },
      links: [{ name: "n1", grpc: touch, http: touch, close: () => undefined }],
      ...{ kill: touch, shutDown: touch, start: touch, makeFault: touch },
      ...{ writeFile: touch, movedPeerUrl: touch, restore: touch },
    },
  });
  run.interrupt();
  await promiseOf(run.end({ isHealthy: true }));
  expect(touch).not.toHaveBeenCalled();
  expect(run.checks()).toMatchObject([{ violations: [] }]);
});
