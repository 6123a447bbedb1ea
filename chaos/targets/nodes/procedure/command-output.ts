/*
 * Carries the output of the operator's command through a pipe and a detached `cat` into its log, which the drill copies to
 * the terminal. If the drill read the pipe itself, its death would end an upgrade halfway, or a server that the command has
 * started. If the command had the log itself, each `>/dev/stderr` in a script would empty it.
 */
import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { maskableLengthOf } from "../../../../reports/host/secrets.ts";

export interface CommandOutput {
  /** The file descriptor for the command. */
  readonly pipe: number;
  /** Copies the rest to the terminal. Call it after the command's exit. */
  close(): Promise<void>;
}

const copyEveryMs = 100;
const copyBytes = 65_536;
/** `cat` does not end while a process that the command has left behind holds the pipe. */
const drainMs = 1_000;

/** @throws Error if the pipe or the log cannot be opened */
export function openOutput(logFile: string): CommandOutput {
  const log = openSync(logFile, "a+");
  const { reader, writer } = openPipe();
  const cat = spawn("/bin/sh", ["-c", "command -p cat"], { stdio: [reader, log, log], detached: true });
  const drained = new Promise((resolve, reject) => cat.once("exit", resolve).once("error", reject));
  cat.unref();
  closeSync(reader);
  const copy = copierOf(log);
  const timer = setInterval(copy, copyEveryMs);
  return {
    pipe: writer,
    async close() {
      closeSync(writer);
      await Promise.race([drained, pause(drainMs, undefined, { ref: false })]);
      clearInterval(timer);
      copy({ isLast: true });
      closeSync(log);
    },
  };
}

/** Node's own pipes are sockets, which a script cannot open as /dev/stderr. */
function openPipe(): { readonly reader: number; readonly writer: number } {
  const folder = mkdtempSync(join(tmpdir(), "faultline-"));
  try {
    const path = join(folder, "output");
    execFileSync("/bin/sh", ["-c", 'command -p mkfifo "$0"', path]);
    // Without it, opening one end would wait for the other.
    const both = openSync(path, "r+");
    const ends = { reader: openSync(path, "r"), writer: openSync(path, "w") };
    closeSync(both);
    return ends;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Returns a function that prints the new part of the log. */
function copierOf(log: number) {
  let position = 0;
  return ({ isLast = false } = {}): void => {
    for (let hasMore = true; hasMore;) {
      const bytes = Buffer.allocUnsafe(copyBytes);
      const read = readSync(log, bytes, 0, copyBytes, position);
      hasMore = read === copyBytes;
      // The mask of the terminal would miss a secret that is cut in two.
      const length = isLast && !hasMore ? read : maskableLengthOf(bytes.subarray(0, read), hasMore);
      if (length > 0) process.stderr.write(bytes.subarray(0, length));
      position += length;
    }
  };
}
