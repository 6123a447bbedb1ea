/*
 * Provides the members of etcd that run as native guests: Faultline's own member, or a binary of etcd. The variables
 * FAULTLINE_MEMBER and FAULTLINE_ETCD choose them, as in a drill.
 */

import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { bundlePath, isCurrent } from "../../../reports/host/bundles.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { nativeMemberTarget } from "../../../scenarios/history/tested.ts";
import type { NativePrograms } from "../../../scenarios/plan/plan.ts";
import { faultlineVersion } from "../../../scenarios/version.ts";
import { hashOf } from "../../go/compile/cache.ts";
import type { NativeCommand } from "../../linux/command.ts";
import { homePath } from "../../linux/kernel/system-files.ts";
import { findProgram } from "../../linux/search-path.ts";
import { whyNoNativeGuests } from "../../linux/support.ts";
import type { Build } from "../../world/target.ts";
import { presentProcessor } from "../store/native-programs.ts";
import { isOwnBuild, ownCommand } from "./etcd-program.ts";
import { binaryCommandOf, runBriefly } from "./launch/native.ts";
import { installMember, memberCommandOf } from "./launch/own-member.ts";

/** By the value of `--target`. Each function throws a UsageError. */
export const nativeMembers: ReadonlyMap<string, () => Build> = new Map([
  [nativeMemberTarget, () => memberBuildOf(chosenMember())],
  ["etcd", () => binaryBuildOf(chosenBinary())],
]);

/** Returns what the source of a recorded build gives now. @throws UsageError */
export const presentBuildOf = (build: Build): Build =>
  isOwnBuild(build) ? memberBuildOf(build.source) : binaryBuildOf(build.source);

function chosenMember(): string {
  const script = process.env["FAULTLINE_MEMBER"];
  return script ? resolve(script) : ownCommand;
}

const etcdRemedy = "install etcd-server or set FAULTLINE_ETCD to the binary";

function chosenBinary(): string {
  const given = process.env["FAULTLINE_ETCD"];
  const binary = given ? resolve(given) : findProgram("etcd");
  if (binary !== undefined) return binary;
  throw new UsageError(`--target etcd: PATH has no etcd; ${etcdRemedy}`);
}

function memberBuildOf(source: string): Build {
  requireNativeGuests("Faultline's member", "faultline");
  if (!isCurrent("etcd")) throw new UsageError("the bundle of Faultline's member is outdated: run npm run build");
  const isThisPackage = source === ownCommand;
  const hash = installMember(readFileSync(isThisPackage ? bundlePath("etcd") : bundleOf(source), "utf8"));
  const loaded = loadedBy(memberCommandOf(hash), "Faultline's member");
  // The procedure `restore` runs this tool.
  const tool = { name: "etcdutl.cjs", hash: hashOf(readFileSync(bundlePath("etcdutl"), "utf8")) };
  const native = { ...loaded, files: [...loaded.files, tool] };
  return { source, command: ownCommand, version: isThisPackage ? faultlineVersion : "unknown", hash, native };
}

/** The bundle lies beside the script, or the script is the dist/chaos/etcd-command.js of another copy of Faultline. */
function bundleOf(script: string): string {
  const paths = [dirname(script), join(dirname(script), "../bundles")].map((folder) => bundlePath("etcd", folder));
  const found = paths.find((path) => existsSync(path));
  if (found !== undefined && existsSync(script)) return found;
  const problem = existsSync(script) ? "has no bundle etcd.cjs" : "does not exist";
  throw new UsageError(
    `FAULTLINE_MEMBER: ${script} ${problem}; name the dist/chaos/etcd-command.js of a built Faultline, or unset the variable`,
  );
}

function binaryBuildOf(source: string): Build {
  const refusal = (problem: string): UsageError => new UsageError(`--target etcd: ${source} ${problem}; ${etcdRemedy}`);
  requireNativeGuests("a binary of etcd", "etcd");
  if (findProgram(source) === undefined)
    throw refusal(existsSync(source) ? "is not an executable file" : "does not exist");
  const bytes = readFileSync(source);
  if (!isElf(bytes)) throw refusal("is a script, or no program for Linux");
  const hash = hashOf(bytes);
  const command = binaryCommandOf(source, hash);
  const version = /^etcd Version: (\d+\.\d+\.\d+)/m.exec(runBriefly(command, ["--version"]).lines.join("\n"))?.[1];
  if (version === undefined) throw refusal("--version prints no version of etcd");
  return { source, version, hash, native: loadedBy(command, source) };
}

function requireNativeGuests(title: string, drilled: string): void {
  const lack = whyNoNativeGuests();
  if (lack === undefined) return;
  throw new UsageError(`${title} must run as a native guest, but ${lack}; or use faultline drill --target ${drilled}`);
}

const isElf = (bytes: Buffer): boolean => bytes.toString("latin1", 0, 4) === "\x7fELF";

/** Starts a sole member, and hashes the programs, libraries and scripts that it loads. @throws UsageError if it ends */
function loadedBy(command: NativeCommand, title: string): NativePrograms {
  const { exitCode, lines, files: seen } = runBriefly(command, [`--data-dir=${homePath}`]);
  if (exitCode !== undefined)
    throw new UsageError(
      [`${title} does not start in the simulator; its log ends with:`, ...lines.slice(-10)].join("\n"),
    );
  const shownPaths = new Map([...(command.shown ?? [])].map(([path, realPath]) => [realPath, path]));
  const files = [...(seen?.host.opened ?? [])].flatMap((path) => {
    const bytes = readFileSync(path);
    const name = basename(shownPaths.get(path) ?? path);
    return isElf(bytes) || /\.c?js$/.test(path) ? { name, hash: hashOf(bytes) } : [];
  });
  return { files, ...presentProcessor() };
}
