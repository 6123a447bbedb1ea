/*
 * Finds out which release a binary of etcd is, what it offers, and which versions a running member reports.
 */

import { readFile } from "node:fs/promises";
import { get as getPlain } from "node:http";
import { get as getSecure } from "node:https";
import { json } from "node:stream/consumers";
import { type Versions, versionsIn } from "../../scenarios/drive/release-rules.ts";
import type { Certificates } from "./certificates.ts";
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

/** Returns undefined if the member does not answer within a second, or knows no cluster version yet. */
export async function versionsAt(
  clientUrl: string,
  certificates: Certificates | undefined,
): Promise<Versions | undefined> {
  const options = { signal: AbortSignal.timeout(1_000), ...(certificates && (await tlsOptionsOf(certificates))) };
  const get = certificates === undefined ? getPlain : getSecure;
  const answer = await new Promise<unknown>((resolve) => {
    const withoutAnswer = (): void => resolve(undefined);
    get(`${clientUrl}/version`, options, (response) => json(response).then(resolve, withoutAnswer)).on(
      "error",
      withoutAnswer,
    );
  });
  return versionsIn(answer);
}

const tlsOptionsOf = async ({ caFile, certFile, keyFile }: Certificates) => ({
  ca: await readFile(caFile),
  cert: await readFile(certFile),
  key: await readFile(keyFile),
});
