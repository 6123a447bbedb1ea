/*
 * The options of `faultline drill` for the members that it starts: further flags, other releases, and their file system.
 */
import { UsageError } from "../../reports/exit-code.ts";
import { fileSystemKinds } from "../../scenarios/disk/file-tree.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { memberFlag } from "../../scenarios/plan/plan-shape.ts";
import { issueText } from "../../scenarios/shape.ts";
import { OptionError } from "../cluster/cluster-error.ts";
import { stockEtcd } from "../cluster/programs.ts";
import type { Target } from "./target.ts";

/**
 * Returns a function that gives these flags to every member of a plan, so that its plan.json repeats them.
 *
 * @throws UsageError for a wrong flag, or a cluster that the drill does not start
 */
export function addingMemberFlags(flags: readonly string[], target: Target): (plan: Plan) => Plan {
  if (flags.length === 0) return (plan) => plan;
  if (target.kind === "endpoints")
    throw new UsageError("--member-flag cannot change a cluster that is already running");
  if (target.kind === "server") throw new UsageError("--member-flag: write the flags into the command of --target");
  for (const flag of flags) {
    const issue = memberFlag(flag, "--member-flag");
    if (issue !== undefined) throw new UsageError(issueText(issue));
  }
  return (plan) => ({
    ...plan,
    members: plan.members.map((member) => ({ ...member, flags: [...(member.flags ?? []), ...flags] })),
  });
}

export interface MemberOptions {
  readonly release?: readonly string[];
  readonly fileSystem?: string;
}

/** @throws UsageError for a wrong value, or a target that cannot have it */
export function withMemberOptions(target: Target, { release = [], fileSystem: given }: MemberOptions): Target {
  if (release.length > 0 && target.kind !== "etcd") throw new UsageError("--release works with --target etcd only");
  const releases = release.length === 0 ? {} : { releases: release.map(releaseAt) };
  if (given === undefined) return { ...target, ...releases };
  if (target.kind === "endpoints")
    throw new UsageError("--file-system cannot change a cluster that is already running");
  const fileSystem = fileSystemKinds.find((kind) => kind === given);
  if (fileSystem === undefined)
    throw new UsageError(`--file-system "${given}" is unknown; use ${fileSystemKinds.join(" or ")}`);
  return { ...target, ...releases, fileSystem };
}

function releaseAt(binary: string) {
  try {
    return stockEtcd(binary);
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    throw new UsageError(`--release ${error.message.split(";")[0]}; give the path of an etcd binary`);
  }
}

/** The options that give the target its releases and its file system again. */
export function memberOptionsOf(target: Target): string[] {
  const releases = target.kind === "etcd" ? (target.releases ?? []) : [];
  const fileSystem = target.kind === "endpoints" ? undefined : target.fileSystem;
  const words = releases.flatMap(({ binary }) => ["--release", binary]);
  return fileSystem === undefined ? words : [...words, "--file-system", fileSystem];
}
