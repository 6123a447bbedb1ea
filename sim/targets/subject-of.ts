/*
 * Finds the description of the server that a target or a plan names.
 */

import { someHazards } from "../../scenarios/plan/hazards.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { type NamedFaults, whyRefused } from "../../scenarios/search/fit-plan.ts";
import { generatePlan } from "../../scenarios/search/generate/generate-plan.ts";
import { BuildError } from "../go/compile/go/build-error.ts";
import { SimRandom } from "../machine/random.ts";
import { whyNotInProfile } from "../world/profile.ts";
import { type GuestTarget, nativeOf } from "../world/target.ts";
import { etcdSubject } from "./etcd/subject.ts";
import { folderSubject } from "./folder/subject.ts";
import { storeSubject } from "./store/subject.ts";
import type { GuestSubject } from "./subject.ts";

/** New plans get hazards. Those of etcd as WebAssembly get none, because its topics are tuned to machines without them. */
export function subjectOf(target: GuestTarget): GuestSubject {
  const { kind, fileSystem } = target;
  if (kind === "folder") return folderSubject(target.folder, fileSystem);
  const subject = kind === "store" ? storeSubject(target.store, target.builds) : etcdSubject(target);
  const hasHazards = kind === "store" || nativeOf(target) !== undefined;
  const complete = (generated: Plan, named?: NamedFaults): Plan => ({
    ...subject.complete(generated, named),
    ...(hasHazards && { hazards: someHazards(new SimRandom(generated.seed).fork("hazards"), generated.features) }),
    ...(kind === "store" && { asksSeldom: true }),
    ...(fileSystem && { fileSystem }),
  });
  const planOf: GuestSubject["planOf"] = (scenario, seed, ofName = "none") => {
    const generated = generatePlan(scenario, { seed, random: new SimRandom(seed), world: subject.profile });
    const named = generated.isWritten ? "all" : ofName;
    const refusal = whyRefused(generated, (fault) => whyNotInProfile(fault, subject.profile), named);
    if (refusal !== undefined) throw new BuildError(refusal);
    return complete(generated, named);
  };
  return { ...subject, complete, planOf };
}
