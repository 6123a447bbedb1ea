/*
 * Starts commands on the machine "test". That machine runs a shell, which reads its orders from a FIFO. So each command
 * descends from the machine's first process, and a kill of the machine stops all of them before any sees an error.
 */

import { execFileSync } from "node:child_process";
import { appendFileSync, closeSync, constants, existsSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { shellWord } from "../../../core/text.ts";
import { statusOfCommand } from "../../../scenarios/run/exit.ts";
import { killedBy } from "../../../scenarios/run/process-ends.ts";
import type { TestFolder } from "../../../scenarios/targets/folder/folder.ts";
import type { CommandObserver, RunningCommand } from "../../../scenarios/targets/folder/run/port.ts";
import { ProcessTree } from "../../cluster/process/process-tree.ts";
import { readWaiting } from "../../drill/members/sdk-pipe.ts";
import { controlPath, shellLineOf } from "./boot.ts";

interface Started {
  readonly observer: CommandObserver;
  readonly logFile: string;
  readonly statusFile: string;
  /** A FIFO, because `>/dev/stderr` would truncate a regular file. It stays open for the command's daemons. */
  readonly output: number;
  readonly decoder: StringDecoder;
  hasEnded: boolean;
}

/** The main command of the machine. */
export const readOrders = `/bin/sh <${controlPath}/orders`;

/** One for each start of the machine. The caller polls it often, and closes it when the machine has ended. */
export class CommandShell {
  readonly #folder: TestFolder;
  readonly #control: string;
  readonly #started: Started[] = [];
  /** No pipe holds more. */
  readonly #buffer = Buffer.alloc(1_048_576);
  #orders: number | undefined;

  constructor(folder: TestFolder, control: string) {
    this.#folder = folder;
    this.#control = control;
    this.#orders = this.#openFifo("orders");
  }

  start(name: string, observer: CommandObserver, logFile: string): RunningCommand {
    const id = this.#started.length;
    const [files, tree] = [`${controlPath}/${id}`, new ProcessTree()];
    const [statusFile, output] = [join(this.#control, `${id}.status`), this.#openFifo(`${id}.output`)];
    this.#started.push({ observer, logFile, statusFile, output, decoder: new StringDecoder(), hasEnded: false });
    const script = `echo $$ >${files}.pid; exec ${shellWord(join(this.#folder.path, name))} >${files}.output 2>&1`;
    const command = shellLineOf(this.#folder, script, tree.variables);
    writeFileSync(join(this.#control, `${id}.sh`), `setsid ${command}; echo $? >${files}.status\n`);
    // After `&`, the command would ignore SIGINT.
    this.#order(`setsid -f /bin/sh ${files}.sh </dev/null`);
    // These kills complain if no process is left.
    return { kill: () => this.#order(`{ kill -9 -$(cat ${files}.pid); ${tree.killScript}; } 2>/dev/null`) };
  }

  /** Reports the output and the ends since the last call. */
  poll(): void {
    for (const command of this.#started) {
      const { observer, statusFile, logFile, decoder, output } = command;
      // The status is read first, so that no output can follow it.
      const status = !command.hasEnded && existsSync(statusFile) ? readFileSync(statusFile, "utf8") : undefined;
      const bytes = this.#buffer.subarray(0, readWaiting(output, this.#buffer));
      if (bytes.length > 0) {
        appendFileSync(logFile, bytes);
        observer.onOutput(decoder.write(bytes));
      }
      if (!status?.endsWith("\n")) continue;
      command.hasEnded = true;
      observer.onEnd(statusOfCommand(Number(status)));
    }
  }

  close(): void {
    this.poll();
    if (this.#orders !== undefined) closeSync(this.#orders);
    this.#orders = undefined;
    for (const { output, observer, hasEnded } of this.#started.splice(0)) {
      closeSync(output);
      if (!hasEnded) observer.onEnd(killedBy("SIGKILL").status);
    }
  }

  #order(line: string): void {
    if (this.#orders !== undefined) writeFileSync(this.#orders, `${line}\n`);
  }

  #openFifo(name: string): number {
    const path = join(this.#control, name);
    execFileSync("mkfifo", [path]);
    return openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  }
}
