/*
 * Sorts the flags in a user's GOFLAGS. Source: `go help environment`, and `go help build`.
 */
import { homedir } from "node:os";
import { join } from "node:path";
import { env, platform } from "node:process";
import type { Untested } from "../../../../scenarios/verdict/untested.ts";
import { textOf } from "./go-mod.ts";

export interface GoFlags {
  /** For each command of Go. They turn on the assertions of a program, unless the user turns them off. */
  readonly tags: readonly string[];
  readonly hasAssertions: boolean;
  /** The value of `-ldflags`. */
  readonly linker: string;
  readonly trimsPaths: boolean;
  /** For a build for this machine, beside the tags. */
  readonly native: readonly string[];
  readonly dropped: readonly Untested[];
}

/** The build obeys these, or they change neither the program nor the choice of its tests. */
const accepted = ["tags", "ldflags", "mod", "modcacherw", "buildvcs", "trimpath", "vet", "a", "p", "v", "x", "work"];
const ofTests = ["run", "skip", "count", "short", "timeout", "failfast", "parallel", "shuffle"];

const nameOf = (flag: string): string => flag.replace(/^--?|=.*/gs, "");

export function goFlagsOf(text: string): GoFlags {
  const flags = (text.match(/'[^']*'|"[^"]*"|\S+/g) ?? []).map((word) => word.replace(/^(['"])(.*)\1$/s, "$2"));
  const reasonOf = (flag: string): string =>
    `the build for virtual time drops ${flag} from GOFLAGS; ${ofTests.includes(nameOf(flag)) ? "give it after the package" : "it works in real time"}`;
  const givenFor = (name: string): string =>
    flags.findLast((flag) => nameOf(flag) === name)?.replace(/^[^=]*=?/, "") ?? "";
  const tags: readonly string[] = givenFor("tags").match(/[^\s,]+/g) ?? [];
  const hasAssertions = !tags.includes("no_antithesis_sdk");
  return {
    tags: [`-tags=${[...tags, ...(hasAssertions ? ["enable_antithesis_sdk"] : [])].join(",")}`],
    hasAssertions,
    linker: givenFor("ldflags"),
    trimsPaths: flags.some((flag) => nameOf(flag) === "trimpath") && givenFor("trimpath") !== "false",
    native: flags.filter((flag) => nameOf(flag) === "ldflags" || ![...accepted, ...ofTests].includes(nameOf(flag))),
    dropped: flags
      .filter((flag) => !accepted.includes(nameOf(flag)))
      .map((flag) => ({ kind: "flag", name: flag, reason: reasonOf(flag) })),
  };
}

/** As `go env NAME` without its default: from the environment, or from the file that `go env -w` writes. */
export function goSetting(name: string): string {
  const ofSystem = platform === "darwin" ? join(homedir(), "Library/Application Support") : env["XDG_CONFIG_HOME"];
  const file = env["GOENV"] || join(ofSystem || join(homedir(), ".config"), "go", "env");
  return env[name] || (new RegExp(`^${name}=(.*)`, "m").exec(file === "off" ? "" : textOf(file))?.[1] ?? "");
}
