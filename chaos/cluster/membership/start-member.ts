/*
 * Runs a member inside the caller's process, like etcd's package `embed`.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { hexOf } from "../../../core/index.ts";
import { endpointsOf } from "../../client/endpoints.ts";
import { tryLock } from "../../member/bootstrap/lock.ts";
import type { MemberFlags } from "../../member/flags/flags.ts";
import { type MemberSetup, RunningMember } from "../../member/lifecycle.ts";
import { type Log, type LogFields, openLog, silentLog } from "../../member/log/log.ts";
import { StartError } from "../../member/start-error.ts";
import { AdminClient, within } from "../admin-client.ts";
import { ClusterError, OptionError } from "../cluster-error.ts";
import { excerptLines, logExcerpt } from "../process/crash-reason.ts";
import { Supervisor } from "../process/supervisor.ts";
import { type Contact, remove } from "./changes.ts";
import { withDefaults } from "./defaults.ts";
import { becomeVoter, startJoined, undoJoin, untilServing } from "./join.ts";
import { flagsOf, type MemberOptions } from "./member-options.ts";

export interface EmbeddedMember {
  /** Hexadecimal, as etcdctl prints it. */
  readonly id: string;
  readonly name: string;
  /** The first advertised client URL. */
  readonly endpoint: string;
  readonly dataDir: string;
  /** Resolves when the member was closed or removed. Rejects with its log if it failed, for example on a broken disk. */
  readonly ended: Promise<void>;
  /** The members of the cluster as far as this member knows. It needs no quorum. */
  members(): readonly ListedMember[];
  /** Removes the member from its cluster, then closes it. After a refusal the member continues. */
  leave(): Promise<void>;
  /** Stops the member in order. The cluster still lists it, and it can start again on its data directory. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

export async function startMember(options: MemberOptions): Promise<EmbeddedMember> {
  const { flags, warnings } = flagsOf(options);
  const { timeoutMs = 60_000, signal } = options;
  signal?.throwIfAborted();
  const { log, failure } = recordingLog(options.log ?? configuredLog(flags));
  for (const warning of warnings) log.warn(warning);
  const client = new AdminClient(options.credentials ?? {});
  const endpoints = [options.join ?? []].flat().flatMap(endpointsOf);
  const files = new Supervisor();
  const release = (): Promise<void> => {
    client.close();
    return files.close();
  };
  const isTemporary = !flags.explicit.has("data-dir");
  const dataDirectory = isTemporary ? files.temporaryDirectory("faultline-member-") : flags.dataDirectory;
  const explicit = new Set([...flags.explicit, "data-dir" as const]);
  const setup = { flags: { ...flags, dataDirectory, explicit }, log, environment: {} };
  const member = await within({ timeoutMs, signal }, (limit) =>
    startReady(setup, { client, endpoints, signal: limit }, { isTemporary, isLearner: options.learner === true }),
  ).catch(async (error: Error) => {
    await release();
    signal?.throwIfAborted();
    if (error instanceof OptionError) throw error;
    throw failure(`the member cannot start: ${error instanceof StartError ? error.error : error.message}`, error);
  });
  const ended = member.ended.finally(release).then((exitCode) => {
    if (exitCode !== 0) throw failure(`member ${member.flags.name} failed`);
  });
  return handleOf(member, ended, () =>
    within({ timeoutMs }, (limit) => remove({ client, endpoints, signal: limit }, member.memberId, member.members)),
  );
}

function handleOf(member: RunningMember, ended: Promise<void>, removeIt: () => Promise<void>): EmbeddedMember {
  const { name, advertiseClientUrls, dataDirectory } = member.flags;
  const close = (): Promise<void> => {
    member.stop("close");
    return ended;
  };
  return {
    id: hexOf(member.memberId),
    name,
    endpoint: advertiseClientUrls[0] ?? "",
    dataDir: dataDirectory,
    ended,
    members: () => member.members.map(({ memberId, wasVoter, ...listed }) => ({ id: hexOf(memberId), ...listed })),
    leave: () => removeIt().then(close),
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** After an error the member does not run. */
async function startReady(
  setup: MemberSetup,
  contact: Contact,
  { isTemporary, isLearner }: { readonly isTemporary: boolean; readonly isLearner: boolean },
): Promise<RunningMember> {
  await refuseUsedDirectory(setup.flags);
  const joins = contact.endpoints.length > 0;
  const member = joins
    ? await startJoined(setup, contact)
    : await RunningMember.start({ ...setup, flags: await withDefaults(setup.flags) });
  try {
    const ready = joins && !isLearner ? becomeVoter(member, contact) : untilServing(member, contact.signal);
    await Promise.race([ready, member.ended.then(() => untilServing(member, contact.signal))]);
    return member;
  } catch (error) {
    // With a lasting data directory, the next start continues the join.
    if (joins && isTemporary) await undoJoin({ ...setup, flags: member.flags }, contact);
    member.stop("close");
    await member.ended;
    throw error;
  }
}

/** A process waits for the lock, as etcd does. Inside a program that wait would look like a hang. */
async function refuseUsedDirectory({ dataDirectory }: MemberFlags): Promise<void> {
  const directory = join(dataDirectory, "member");
  if (!existsSync(join(directory, "lock"))) return;
  const lock = await tryLock(directory);
  if (lock === undefined) throw new OptionError(`another member uses ${dataDirectory}; close it, or change dataDir`);
  lock.release();
}

function configuredLog({ explicit, logLevel, logOutputs, logFormat, logRotation }: MemberFlags): Log {
  if (!explicit.has("log-outputs") && !explicit.has("log-level")) return silentLog;
  return openLog({ level: logLevel, outputs: logOutputs, format: logFormat, rotation: logRotation });
}

/** Keeps the last lines of a log for error messages. */
function recordingLog(output: Log): { readonly log: Log; failure(problem: string, cause?: unknown): ClusterError } {
  const lines: string[] = [];
  const at = (level: keyof Log) => (message: string, fields?: LogFields) => {
    output[level](message, fields);
    if (level === "debug") return;
    const line = `${level} ${message}${fields?.["error"] === undefined ? "" : `: ${fields["error"]}`}`;
    if (lines.push(line) > excerptLines) lines.shift();
  };
  return {
    log: { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error"), fatal: at("fatal") },
    failure: (problem, cause) => new ClusterError(`${problem}\n\nlog of the member:\n${logExcerpt(lines)}`, { cause }),
  };
}
