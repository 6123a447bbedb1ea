/*
 * Loads the builds of etcd that a plan names. A thread loads each of them once.
 */
import { readFileSync } from "node:fs";
import type { PlannedBuild, PlannedMember } from "../../../../scenarios/plan/plan.ts";
import {
  askForSettings,
  type MemberSettings,
  showsKnownFlag,
} from "../../../../scenarios/server/etcd/member-settings.ts";
import { cachedPathOf } from "../../compile/cache.ts";
import { optimizeLate, Program } from "../../wasm/program.ts";

/** etcd starts on WebAssembly only with the first variable. The other two make Go collect garbage less often. */
const environment = ["ETCD_UNSUPPORTED_ARCH=wasm", "GOGC=400", "GOMEMLIMIT=200MiB"];

export class EtcdProgram {
  readonly build: PlannedBuild;
  readonly program: Program;
  readonly #hasFlag = new Map<string, boolean>();

  constructor(build: PlannedBuild) {
    optimizeLate();
    this.build = build;
    this.program = new Program(readFileSync(cachedPathOf(build.hash)), environment);
  }

  settingsOf(member: Pick<PlannedMember, "config" | "flags">): MemberSettings {
    const asking = askForSettings(member, false);
    let step = asking.next();
    while (step.done !== true) step = asking.next(this.#accepts(step.value));
    return step.value;
  }

  /** The flag comes last. If it lacks its value, it would take `--version` as that, and a server would run forever. */
  #accepts(flag: string): boolean {
    const [name = flag] = flag.split("=");
    const answer = this.#hasFlag.get(name) ?? showsKnownFlag(this.program.outputOf(inputOf(["--version", flag])));
    this.#hasFlag.set(name, answer);
    return answer;
  }
}

/** See `overlay/etcd/main.go`. */
export const inputOf = (flags: readonly string[]): string => ["etcd", ...flags].join("\0");

const loaded = new Map<string, EtcdProgram>();

export function programOf(build: PlannedBuild): EtcdProgram {
  const program = loaded.get(build.hash) ?? new EtcdProgram(build);
  loaded.set(build.hash, program);
  return program;
}
