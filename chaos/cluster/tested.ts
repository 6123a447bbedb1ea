/*
 * Describes the program of the members for reports, and the environment variables that select it again.
 */
import { resolve } from "node:path";
import { ownMember, type Tested, type Variables } from "../../scenarios/history/tested.ts";
import { ClusterError } from "./cluster-error.ts";
import { type MemberProgram, type StockEtcd, stockEtcdBinary } from "./programs.ts";
import { releasesOf } from "./releases.ts";

export async function testedProgram(program: MemberProgram, flags: readonly string[] = []): Promise<Tested> {
  const environment = environmentOfProgram(program);
  const selected = Object.keys(environment).length === 0 ? { flags } : { flags, environment };
  if (program.kind === "faultline") {
    const binary = environment["FAULTLINE_MEMBER"];
    // Another build does not tell its version.
    return binary === undefined ? { ...ownMember, ...selected } : { program: "faultline", binary, ...selected };
  }
  const [version, ...otherVersions] = await versionsOf(program);
  return {
    program: "etcd",
    ...(version === undefined ? {} : { version }),
    binary: resolve(program.binary),
    ...(otherVersions.length === 0 ? {} : { otherVersions }),
    ...selected,
  };
}

/** Empty for the programs that a new shell finds by itself. */
export function environmentOfProgram(program: MemberProgram): Variables {
  const script = process.env["FAULTLINE_MEMBER"];
  if (program.kind === "faultline") return script ? { FAULTLINE_MEMBER: resolve(script) } : {};
  return program.binary === stockEtcdBinary ? {} : { FAULTLINE_ETCD: resolve(program.binary) };
}

/** A search asks once, and not for each run. */
const knownVersions = new WeakMap<StockEtcd, Promise<readonly string[]>>();

/** Empty if a binary prints no version. The run then shows whether it is an etcd. */
function versionsOf(program: StockEtcd): Promise<readonly string[]> {
  const versions =
    knownVersions.get(program) ??
    releasesOf(program).then(
      (releases) => releases.map(({ version }) => version),
      (error: unknown) => (error instanceof ClusterError ? [] : Promise.reject(error)),
    );
  knownVersions.set(program, versions);
  return versions;
}
