/*
 * Runs a shell script after this process has ended for any reason, SIGKILL included. A small shell reads the current
 * script from a pipe and runs it when the kernel closes that pipe. So a library needs no signal handlers, which would
 * change how the user's program reacts to Ctrl-C.
 */

import { spawn } from "node:child_process";
import { Socket } from "node:net";
import type { Writable } from "node:stream";
import { shellWord } from "../../../core/text.ts";

/** Each complete line replaces the script. The shell ignores signals that a CI system sends to all processes of a job. */
const guardScript = `trap '' INT TERM HUP; newline='\n'; while IFS= read -r line; do script=$line; done; eval "$script"`;

export class ExitGuard {
  #pipe: Writable | undefined;

  /** Replaces the script. An empty script ends the shell. */
  set(script: string): void {
    if (script === "") {
      this.#pipe?.end("\n");
      this.#pipe = undefined;
      return;
    }
    this.#pipe ??= startShell();
    this.#pipe.write(`eval ${shellWord(script).replaceAll("\n", `'"$newline"'`)}\n`);
  }
}

function startShell(): Writable {
  const shell = spawn("/bin/sh", ["-c", guardScript, "faultline-exit-guard"], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  const warn = (error: Error): void =>
    process.emitWarning(`Faultline cannot clean up if this process is killed: ${error.message}`);
  shell.on("error", warn);
  shell.stdin.on("error", warn);
  shell.unref();
  if (shell.stdin instanceof Socket) shell.stdin.unref();
  return shell.stdin;
}
