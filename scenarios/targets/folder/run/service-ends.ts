/*
 * The ends of services that no fault has caused, and how a user learns of them.
 */

import { printable } from "../../../history/logs/identity.ts";
import { type ExitStatus, isSuccess, statusText } from "../../../run/exit.ts";
import { shortened } from "../../../run/logs/crash-log.ts";
import type { RunResult } from "../../../verdict/run-result.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import type { Container } from "../container.ts";
import type { TestFolder } from "../folder.ts";
import { complaintsIn, excerptOf } from "./complaints.ts";

/** A service has ended without a fault's signal. */
export interface ServiceEnd {
  readonly name: string;
  readonly status: ExitStatus;
  readonly log: readonly string[];
  /** Its container has listened on a socket in one of its starts. */
  readonly hasListened?: boolean;
  /** That of its first end, if it has never started. */
  readonly firstLog?: readonly string[] | undefined;
}

/** The name of a service whose health check keeps failing, and how its last attempt has ended. */
export interface Unhealthy {
  readonly unhealthy: string;
  readonly outcome: string;
}

/** The last end of a service that keeps ending, the name of a task that never ends, or an unhealthy service. */
export type StartProblem = ServiceEnd | { readonly task: string } | Unhealthy;

/** Whether that end leaves a container down, because it has done its work. A server never has. */
export function isFinal(
  { status, hasListened }: ServiceEnd,
  container: Container | undefined,
  hasFaults: boolean,
): boolean {
  if (container === undefined || container.restartsAlways || !isSuccess(status)) return false;
  const isServer = container.hasPorts || (container.healthCheck && !container.healthCheck.isInherited);
  // After a kill, a server may find its old pid file, and exit with 0.
  return hasFaults ? !isServer && !hasListened : !isServer || container.restartsNever === true;
}

/** What a result lists for such a container, which may also be a server that has gone to the background. */
export const untestedOfFinal = (name: string): Untested => ({
  kind: "fault",
  name: `of the ended service ${name}`,
  reason:
    "it ends with exit code 0, and stays down; if it should keep running, keep it in the foreground and give it `restart: always`",
  isLasting: true,
});

/** The containers that have done their work in that run. */
export const jobsIn = ({ untested = [] }: Pick<RunResult, "untested">, { services }: TestFolder): string[] =>
  services.flatMap(({ name }) => (untested.some((it) => it.name === untestedOfFinal(name).name) ? name : []));

/** What a result lists for a health check that a run has dropped. */
export const untestedOfHealth = (name: string): Untested => ({
  kind: "check",
  name: `of the health of ${name}`,
  reason:
    "the HEALTHCHECK of its image does not fit its command; give it a healthcheck of its own, or one with `disable: true`",
  isLasting: true,
});

/** What a result lists if the entry point beside the commands does more than wait. */
export const untestedOfBusyClient = (name: string): Untested => ({
  kind: "fault",
  name: `of the service ${name}`,
  reason:
    "it runs the commands, but its entry point works too; if it is a server, give it `expose` in the compose file",
  isLasting: true,
});

/** A service may end this many times, because it may be waiting for another service. */
export const restartsMax = 20;
/** The longest pause before a service that keeps ending starts again. */
export const pauseMsMax = 16_000;

/** The lines that a command prints at the first end of a service. */
export const firstEndText = ({ name, status, log }: ServiceEnd): string =>
  [
    `the service ${name} has ended with ${statusText(status)}; Faultline starts it again, in case it waits for another service`,
    ...excerptOf(log).map((line) => `  ${name}: ${printable(shortened(line))}`),
  ].join("\n");

/** A service that fails only after `startMs` counts as started, although it may never work. */
export const doubtOfEnd = ({ name, status, log }: ServiceEnd): Untested => ({
  ...doubtOf(
    `${name} ends with ${statusText(status)} without any fault (${complaintsIn(log)[0]?.identity ?? "no message"})`,
    "it may never do its work; correct its command, or let it exit with 0 if that end is intended",
  ),
  failingService: name,
});

/** In production, the kernel has written the files of a first start long before a fault. */
export const firstStartGap: Untested = {
  kind: "fault",
  name: "in the first start",
  reason:
    "the files that the services have written before the test count as synced; to test that work, give its command to faultline crash",
  isLasting: true,
};

/** The remedy for a service that keeps ending before any fault. */
export function startRemedyOf({ name, status }: ServiceEnd, isContainer: boolean): string {
  if (isContainer)
    return isSuccess(status)
      ? 'keep it in the foreground; if it should run only once, give it `restart: "no"`'
      : "correct it in the compose file; if it only waits for a slow service, let it depend on that service's health";
  return isSuccess(status)
    ? `keep it in the foreground; if it should run only once, begin its line in the Procfile with "${name} (task):"`
    : "correct its command in the Procfile; if it only waits for a slow service, raise the setting startMs";
}

/** Whether the run has failed because a service does not stay up, or stays unhealthy. */
export const keepsEnding = ({ checks }: Pick<RunResult, "checks">): boolean =>
  checks.some(({ violations }) =>
    violations.some(({ rule }) => ["service-keeps-ending", "service-stays-down", "service-unhealthy"].includes(rule)),
  );
