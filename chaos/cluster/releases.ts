/*
 * Finds out which release a binary of etcd is, and what it offers.
 */

import { readFile } from "node:fs/promises";
import { ClusterError } from "./cluster-error.ts";
import { type ProgramResult, runProgram } from "./process/run-program.ts";
import { etcdCommand, type MemberProgram, memberEnvironment, type StockEtcd } from "./programs.ts";

export interface Release {
  readonly program: StockEtcd;
  /** For example 3.5.17. */
  readonly version: string;
}

/** The release of the program itself, and then its other releases. @throws ClusterError if one is no etcd */
export const releasesOf = (program: StockEtcd): Promise<readonly Release[]> =>
  Promise.all([program, ...(program.releases ?? [])].map(releaseOf));

async function releaseOf(program: StockEtcd): Promise<Release> {
  const version = /^etcd Version: (\d+\.\d+\.\d+)/m.exec((await askVersion(program)).stdout)?.[1];
  if (version !== undefined) return { program, version };
  throw new ClusterError(`${program.binary} --version prints no version of etcd; give the path of an etcd`);
}

/** Ends a program that ignores --version. */
const answerWithinMs = 10_000;

/** Runs the program with these flags and `--version`. */
export function askVersion(program: MemberProgram, ...flags: readonly string[]): Promise<ProgramResult> {
  const { command, args } = etcdCommand(program, [...flags, "--version"]);
  return runProgram([command, ...args], {
    env: memberEnvironment(program),
    signal: AbortSignal.timeout(answerWithinMs),
  });
}

/** The program's name in messages: "etcd 3.7.5", or the path of a binary that prints no version. */
export const titleOf = async (program: MemberProgram): Promise<string> =>
  program.kind === "faultline"
    ? "Faultline's member"
    : releaseOf(program).then(
        ({ version }) => `etcd ${version}`,
        () => program.binary,
      );

/** The variable that makes a binary with failpoints serve them at an address. */
export const failpointVariable = "GOFAIL_HTTP";

/** Whether the binary was built with gofail, whose code contains the name of its variable. */
export const hasFailpoints = async ({ binary }: StockEtcd): Promise<boolean> =>
  (await readFile(binary)).includes(failpointVariable);
