/*
 * One member is down while all others are replaced, one by one. When it returns, no member that it knows exists any
 * more. It must find the current members and serve as one of them. In some runs the others need its vote; in some it
 * returns with an even older disk.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "./catching-up.ts";

export default scenario({
  name: "absent-while-replaced",
  why: "A member that missed the replacement of all others finds its cluster again, and joins no other.",
  reaches: ["membership/member-added", "membership/member-removed", "membership/leader-removed"],
  // With strict reconfiguration checks, a cluster refuses to add a member while one is down.
  cluster: { voters: 3, spares: 2, config: { ...catchingUp, strictReconfig: false } },
  killsSuffice: true,
  faults: ({ random, members, spares, safetyMs, pace }) => {
    const [absent = "n1", ...others] = members;
    const stepMs = Math.floor(safetyMs / 8);
    const jitter = (step: string): number => between(random.fork(step), { min: 0, max: Math.floor(stepMs / 3) });
    const awayMs = stepMs + jitter("away");
    const isOld = withProbability(random.fork("disk"), 30);
    const replacements = others.flatMap((old, position) => {
      const beganMs = (2 + 2 * position) * stepMs + jitter(`add/${position}`);
      const added = spares[position] ?? "";
      // A new voter counts before its process runs, so the cluster has no majority until then. A real process takes
      // time to start, and the drill would measure that time. So drills add a learner and promote it, as an operator
      // would.
      const joined = pace.hasExactTiming
        ? [at(beganMs).addVoter(added)]
        : [at(beganMs).addLearner(added), at(beganMs + stepMs / 2).promoteMember(added)];
      return [...joined, at(beganMs + stepMs + jitter(`remove/${position}`)).removeMember(old)];
    });
    const backMs = (2 + 2 * others.length) * stepMs + jitter("back");
    // Two of three members are running, and one of them is the member that was away.
    const trouble = withProbability(random.fork("trouble"), 50)
      ? [at(backMs - 200).powerLoss(spares[0] ?? ""), at(backMs + 8_000).restart("all")]
      : [];
    return [
      ...(isOld ? [at(awayMs - jitter("copy") - 500).copyDisk(absent, "early")] : []),
      isOld ? at(awayMs).restoreDisk("early") : at(awayMs).powerLoss(absent),
      ...replacements,
      at(backMs).restart(absent),
      ...trouble,
    ];
  },
  healAllAtOnce: true,
  durationMs: { sim: 64_000, real: 60_000 },
  shortRun: inMostSeeds(24_000),
});
