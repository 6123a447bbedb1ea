/*
 * The targets `faultline` and `etcd`: programs that take etcd's flags, and so get the settings of a scenario.
 */
import { jsonLogFlags } from "../../../scenarios/targets/etcd/member-settings.ts";
import { memberFlags } from "../../cluster/member-flags.ts";
import type { MemberProgram } from "../../cluster/member-program.ts";
import { settingsOf } from "../../cluster/settings.ts";
import type { Launcher, MemberSetup } from "../../drill/members/member-processes.ts";
import type { Target } from "../../drill/target.ts";
import { openLocal } from "../local.ts";
import { localAbilities } from "../local-abilities.ts";

/** @param setup.flags every member of a plan gets them, so that its plan.json repeats them */
export function programTarget(
  program: MemberProgram,
  {
    flags = [],
    tls,
    fileSystem,
  }: Pick<MemberSetup, "tls" | "fileSystem"> & { readonly flags?: readonly string[] } = {},
): Target {
  const { name, isOwn, otherReleases, shutdownMsPerPeer } = program;
  const launcher = launcherOf(program);
  const launchers = [launcher, ...otherReleases.map(launcherOf)];
  const releases = async () =>
    (await program.releases()).map(({ version }, at) => ({ version, launcher: launchers[at] ?? launcher }));
  const options = [
    ...otherReleases.flatMap(({ binary }) => ["--release", binary]),
    ...(fileSystem ? ["--file-system", fileSystem] : []),
  ];
  return {
    name: `${name}${tls ? "-tls" : ""}`,
    selection: { options, environment: program.selection() },
    startsMembers: true,
    facilities: ["flags", "users", "exercises", "contenders", "certificates", ...(isOwn ? ["ownMember" as const] : [])],
    abilities: (network) => localAbilities(program, network),
    fit: (plan) =>
      flags.length === 0
        ? plan
        : {
            ...plan,
            members: plan.members.map((member) => ({ ...member, flags: [...(member.flags ?? []), ...flags] })),
          },
    async tested(members) {
      const settings = await Promise.all(members.map((member) => settingsOf(program, member)));
      return program.tested([...new Set(settings.flatMap((each) => each.flags))]);
    },
    open: (cluster) =>
      openLocal({ launcher, releases, hasFaultPoints: isOwn, shutdownMsPerPeer, tls, fileSystem }, cluster),
  };
}

const launcherOf =
  (program: MemberProgram): Launcher =>
  async (member, cluster) => {
    const { flags, lacking, changed } = await settingsOf(program, member);
    const title = changed.length === 0 ? "" : await program.title();
    return {
      ...program.command([...memberFlags(member, cluster), ...jsonLogFlags, ...flags]),
      env: program.environment(),
      notes: [...lacking.map((detail) => ({ detail })), ...changed.map((flag) => ({ ...flag, program: title }))],
    };
  };
