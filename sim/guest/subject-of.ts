/*
 * Finds the description of the server that a target or a plan names.
 */

import { generatePlan } from "../../scenarios/generate/generate-plan.ts";
import { someHazards } from "../../scenarios/plan/hazards.ts";
import { newestMachine } from "../../scenarios/plan/machine-version.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { SimRandom } from "../random.ts";
import { etcdSubject } from "./servers/etcd/subject.ts";
import { folderSubject } from "./servers/folder/subject.ts";
import { storeSubject } from "./servers/store/subject.ts";
import type { GuestSubject } from "./servers/subject.ts";
import { type GuestTarget, nativeOf } from "./world/target.ts";

/** New plans get hazards. Those of etcd as WebAssembly get none, because its topics are tuned to machines without them. */
export function subjectOf({ builds, store, folder, fileSystem }: GuestTarget): GuestSubject {
  if (folder !== undefined) return folderSubject(folder, fileSystem);
  const subject = store === undefined ? etcdSubject(builds) : storeSubject(store, builds);
  const hasHazards = store !== undefined || nativeOf({ builds }) !== undefined;
  const complete = (generated: Plan): Plan => ({
    ...subject.complete(generated),
    machine: newestMachine,
    ...(hasHazards && { hazards: someHazards(new SimRandom(generated.seed).fork("hazards"), generated.features) }),
    ...(store && { asksSeldom: true }),
    ...(fileSystem && { fileSystem }),
  });
  const planOf: GuestSubject["planOf"] = (scenario, seed) =>
    complete(generatePlan(scenario, { seed, random: new SimRandom(seed), world: subject.profile }));
  return { ...subject, complete, planOf };
}
