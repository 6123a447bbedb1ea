/*
 * Loads the builds of etcd that a plan names. A thread loads each of them once.
 */

import type { PlannedBuild, PlannedMember } from "../../../scenarios/plan/plan.ts";
import {
  askForSettings,
  type MemberSettings,
  showsKnownFlag,
} from "../../../scenarios/targets/etcd/member-settings.ts";
import type { Build } from "../../world/target.ts";
import type { Launcher } from "./launch/launcher.ts";
import { binaryCommandOf, nativeLauncher } from "./launch/native.ts";
import { memberCommandOf } from "./launch/own-member.ts";
import { wasmLauncher } from "./launch/wasm.ts";

/** The `command` of a build of Faultline's member. It is also the `source` of the member in this package. */
export const ownCommand = "faultline";

/** Whether the build is Faultline's member, which promises more than etcd. */
export const isOwnBuild = ({ command }: Build): boolean => command === ownCommand;

function launcherOf(build: Build): Launcher {
  const { source, hash, native } = build;
  if (native === undefined) return wasmLauncher(hash);
  return nativeLauncher(isOwnBuild(build) ? memberCommandOf(hash) : binaryCommandOf(source, hash), hash);
}

export class EtcdProgram {
  readonly build: PlannedBuild;
  /** Its name in messages. */
  readonly title: string;
  readonly launcher: Launcher;
  readonly #hasFlag = new Map<string, boolean>();

  constructor(build: PlannedBuild) {
    this.build = build;
    this.title = isOwnBuild(build) ? "Faultline's member" : `etcd ${build.version}`;
    this.launcher = launcherOf(build);
  }

  settingsOf(member: Pick<PlannedMember, "config" | "flags">): MemberSettings {
    const asking = askForSettings(member, isOwnBuild(this.build));
    let step = asking.next();
    while (step.done !== true) step = asking.next(this.#accepts(step.value));
    return step.value;
  }

  /** A flag that lacks its value takes the first `--version` as that. Without the second, a server would run forever. */
  #accepts(flag: string): boolean {
    const [name = flag] = flag.split("=");
    const answer = this.#hasFlag.get(name) ?? showsKnownFlag(this.launcher.outputOf([flag, "--version", "--version"]));
    this.#hasFlag.set(name, answer);
    return answer;
  }
}

const loaded = new Map<string, EtcdProgram>();

export function programOf(build: PlannedBuild): EtcdProgram {
  const program = loaded.get(build.hash) ?? new EtcdProgram(build);
  loaded.set(build.hash, program);
  return program;
}
