/*
 * Runs one member as a process. Like etcd, it ends by the signal it received, or with a
 * log line that gives the reason.
 */
import { flushCompileCache } from "node:module";
import { messageOf, stackOf } from "../../core/text.ts";
import { exitCodes } from "./exit-codes.ts";
import type { Environment } from "./flags/flag-sources.ts";
import { readFlags } from "./flags/flags.ts";
import { type MemberSetup, RunningMember } from "./lifecycle.ts";
import { type Log, openLog } from "./log/log.ts";
import { shownArguments, withoutUrlPasswords } from "./log/redaction.ts";
import { BackendError, DivergedError, LogError, StartError } from "./start-error.ts";
import { tuneV8 } from "./v8-tuning.ts";
import { etcdVersion } from "./version.ts";

const lingerMs = 1_000;

const versionLines = [
  `etcd Version: ${etcdVersion}`,
  "Git SHA: Not provided (use ./build instead of go build)",
  `Go Version: none, node ${process.version}`,
  `Go OS/Arch: ${process.platform}/${process.arch === "x64" ? "amd64" : process.arch}`,
];

/** Runs one member until it stops, and returns the exit code. */
export async function serve(
  argv: readonly string[],
  start: (setup: MemberSetup) => Promise<RunningMember> = RunningMember.start,
): Promise<number> {
  const read = readFlags(argv, process.env as Environment, versionLines);
  if (read.kind === "print") {
    process.stdout.write(read.stdout);
    process.stderr.write(withoutUrlPasswords(read.stderr));
    return read.exitCode;
  }
  if (read.kind === "refuse") {
    openLog({ level: "info", outputs: ["stderr"] }).error("failed to verify flags", { error: read.error });
    return 1;
  }
  const { logLevel: level, logOutputs: outputs, logFormat: format, logRotation: rotation } = read.flags;
  let log: Log;
  try {
    log = openLog({ level, outputs, format, rotation });
  } catch (error) {
    const reason = messageOf(error);
    openLog({ level: "info", outputs: ["stderr"] }).error("failed to open log outputs", { error: reason });
    return 1;
  }
  reportUnexpectedErrors(log);
  for (const warning of read.warnings) log.warn(warning);
  log.info("Running: ", { args: ["etcd", ...shownArguments(argv)] });
  try {
    return await endOf(await start({ flags: read.flags, log, environment: process.env, onLoaded }));
  } catch (error) {
    if (!(error instanceof StartError || error instanceof BackendError || error instanceof LogError)) {
      return reportSystemError(error, log);
    }
    const cause = error instanceof StartError ? error.error : error.message;
    // Like etcd, log hints at the flags that are missing most often.
    if (start === RunningMember.start && !(error instanceof DivergedError) && cause.includes("--initial-cluster")) {
      log.warn("failed to start", { error: cause });
      log.warn("forgot to set --initial-cluster?");
      log.warn("forgot to set --initial-advertise-peer-urls?");
    }
    const message =
      error instanceof StartError
        ? error.message
        : error instanceof LogError
          ? "cannot read data directory"
          : "failed to open the backend";
    log.fatal(message, { error: cause });
    return error instanceof DivergedError ? exitCodes.refused : exitCodes.failed;
  }
}

function onLoaded(): void {
  // Node would write its cache at the exit, but a member ends by a signal.
  flushCompileCache();
  tuneV8();
}

/**
 * Errors that no other code handles. A failed promise concerns one call, so the member continues. After an exception in
 * a callback the state is unknown, so the process ends, as etcd does after a panic.
 */
function reportUnexpectedErrors(log: Log): void {
  process.on("unhandledRejection", (error) => log.error("unexpected error", { error: stackOf(error) }));
  process.on("uncaughtException", (error) => {
    log.fatal("panic", { error: stackOf(error) });
    process.exit(exitCodes.broken);
  });
}

/** What to do about system errors during the start. The system's message names the file. */
const remedies: { readonly [code: string]: { readonly text: string; readonly exitCode: number } } = {
  ENOSPC: { text: "free some disk space", exitCode: exitCodes.disk },
  EDQUOT: { text: "free some disk space", exitCode: exitCodes.disk },
  EROFS: { text: "make the disk writable again", exitCode: exitCodes.disk },
  EIO: { text: "check the disk", exitCode: exitCodes.disk },
  EACCES: { text: "grant access to the user that runs the member", exitCode: exitCodes.failed },
  EPERM: { text: "grant access to the user that runs the member", exitCode: exitCodes.failed },
};
const otherRemedy = {
  text: "it was not created by a member: restore the original file, or move it away",
  exitCode: exitCodes.failed,
};

/**
 * @returns the exit code
 * @throws errors that do not come from the system
 */
function reportSystemError(error: unknown, log: Log): number {
  if (!(error instanceof Error && "syscall" in error && "code" in error)) throw error;
  const { text, exitCode } = remedies[String(error.code)] ?? otherRemedy;
  log.fatal("cannot start", { error: `${error.message}; ${text}, then start the member again` });
  return exitCode;
}

/** Waits for a signal or for the end of the member. A signal then ends the process as if it had no handler. */
async function endOf(member: RunningMember): Promise<number> {
  let signalled: NodeJS.Signals | undefined;
  const onSignal = (signal: NodeJS.Signals): void => {
    signalled ??= signal;
    member.stop(signal);
  };
  process.on("SIGTERM", onSignal);
  process.on("SIGINT", onSignal);
  const exitCode = await member.ended.finally(() => {
    process.off("SIGTERM", onSignal);
    process.off("SIGINT", onSignal);
  });
  // Ends the process even if something still keeps the event loop busy.
  setTimeout(() => process.exit(exitCode), lingerMs).unref();
  if (signalled !== undefined && process.pid !== 1) process.kill(process.pid, signalled);
  return exitCode;
}
