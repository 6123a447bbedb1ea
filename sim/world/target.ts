/*
 * The programs that the machines of a simulated run have.
 */
import { unreachable } from "../../core/index.ts";
import type {
  Baseline,
  EtcdTarget,
  FolderTarget,
  NativePrograms,
  Plan,
  PlannedBuild,
  PlannedTarget,
  StoreTarget,
} from "../../scenarios/plan/plan.ts";

export type Build = Omit<PlannedBuild, "members">;

/**
 * A target without the parts that differ between its plans. It is plain data, so that it can be sent to a thread. The
 * cache has the files that its hashes name.
 */
export type GuestTarget = (EtcdTarget<Build> | StoreTarget<Build> | Omit<FolderTarget, "commands">) &
  Pick<Plan, "fileSystem">;

export const optionOfBuild = ({ command = "etcd", version, hash }: Build): string =>
  `--target ${command}@${version} (build ${hash})`;

/** What the nodes have loaded. Undefined unless they are native guests. */
export function nativeOf(target: GuestTarget | PlannedTarget): NativePrograms | undefined {
  switch (target.kind) {
    case "core":
      return undefined;
    case "etcd":
      return target.builds[0]?.native;
    case "store":
      return target.store.native;
    case "folder":
      return target.folder.native;
    default:
      return unreachable(target);
  }
}

/** Returns the target with what the trial of its store has learned. Each plan records that, so a replay needs no trial. */
export function afterTrial<Target extends GuestTarget>(target: Target, learned: Baseline | undefined): Target {
  if (target.kind !== "store" || learned === undefined) return target;
  return { ...target, store: { ...target.store, baseline: { ...target.store.baseline, ...learned } } };
}
