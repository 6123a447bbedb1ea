/*
 * Native guests without capabilities, under the filters of system calls that containers have.
 */
import { execFileSync } from "node:child_process";
import { constants } from "node:os";
import { expect, test } from "vitest";
import { callNumber } from "../../../sim/linux/ptrace/call-numbers.ts";
import { builds } from "./builds.ts";
import { whyNotOn } from "./native.ts";

const build = builds();
const { EPERM, ENOSYS } = constants.errno;
const compiled = (name: string) => new URL(`../../../dist/sim/linux/${name}.js`, import.meta.url);

const script = `
  import { machineWithData, runAlone } from "${compiled("alone")}";
  import { NativeGuest } from "${compiled("guest")}";
  import { whyNoNativeGuests } from "${compiled("support")}";
  const run = () => {
    const [machine, commands] = [machineWithData(), [{ words: ["sh", "-ec", process.argv[1]] }]];
    const { exitCode, lines } = runAlone(machine, (start) => new NativeGuest({ ...start, commands }), 60000);
    return { exitCode, lines, endNs: machine.timeline.nowNs, digest: machine.timeline.digest };
  };
  console.log(JSON.stringify(whyNoNativeGuests() ?? run()));`;

/** Returns the run, or why there is none. */
function outcomeUnder(wrapper: string, ...options: readonly string[]): unknown {
  const probes = ["chance", "mappings", "signals", "processes"].map((topic) => `${build("probe")} ${topic}`);
  if (whyNotOn("arm64") === undefined) probes.push(`${build("arm64")} x7`);
  const commands = [build("container"), ...probes, `${build("loops")} counter 1`].join("; ");
  const words = [...options, process.execPath, "--input-type=module", "-e", script, commands];
  return JSON.parse(execFileSync(wrapper, words, { encoding: "utf8" }));
}

const inContainer = (error: number, refused: readonly string[]): unknown =>
  outcomeUnder(build("container"), `${error}`, refused.map(callNumber).join(" "));

let outside: unknown;

test.for([
  ["Docker", EPERM, []],
  ["Podman", ENOSYS, []],
  ["Docker 20.10", EPERM, ["process_vm_readv", "process_vm_writev"]],
] as const)("a run has the same digest under the filter of %s", ([, error, refused]) => {
  outside ??= outcomeUnder("env");
  expect(outside).toMatchObject({ exitCode: 0 });
  expect(inContainer(error, refused)).toEqual(outside);
});

test.for(["ptrace", "seccomp", "memfd_create", "setitimer"])("a stricter filter is explained: %s", (call) => {
  expect(inContainer(EPERM, [call])).toMatch(new RegExp(`^${call} .*; use a system that lets a process trace`));
});
