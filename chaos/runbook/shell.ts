/*
 * Runs the commands of a runbook with bash. They find the programs of the run under the names that the page uses, and
 * inherit no `ETCDCTL_` variable or proxy that could direct them to another cluster.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { shellWord } from "../../core/text.ts";
import type { Answer, Variables } from "../../scenarios/catalog/runbooks/runbook.ts";
import type { Command } from "../cluster/link/links.ts";
import type { MemberProgram } from "../cluster/member-program.ts";
import { runProgram } from "../cluster/process/run-program.ts";
import { basicEnvironment, faultlineCommand } from "../cluster/programs.ts";

export interface Programs {
  readonly target: MemberProgram;
  /** Path of the etcdctl for the steps. Absent: that of the target. */
  readonly etcdctl?: string | undefined;
}

export class Shell {
  readonly #directory: string;
  readonly #path: string;

  constructor(directory: string) {
    this.#directory = directory;
    this.#path = [join(directory, "bin"), process.env["PATH"]].join(delimiter);
  }

  /** Puts the programs of the steps on the shell's PATH. */
  install(programs: Programs): void {
    const bin = join(this.#directory, "bin");
    mkdirSync(bin);
    for (const [name, { command, args }] of commandsOf(programs)) {
      writeFileSync(join(bin, name), `#!/bin/sh\nexec ${[command, ...args].map(shellWord).join(" ")} "$@"\n`, {
        mode: 0o755,
      });
    }
  }

  environmentWith(variables: Variables): NodeJS.ProcessEnv {
    return { ...basicEnvironment(), PATH: this.#path, ...variables };
  }

  /** Ends at the first line or part of a pipe that fails. The signal ends the command and all its children. */
  async run(lines: string, variables: Variables, signal: AbortSignal): Promise<Answer> {
    const options = { cwd: this.#directory, env: this.environmentWith(variables), signal };
    const { exitCode, stdout, stderr } = await runProgram(["bash", "-c", `set -euo pipefail; ${lines}`], options);
    return {
      exitCode: signal.aborted ? undefined : (exitCode ?? undefined),
      stdout,
      output: `${stdout.trimEnd()}\n${stderr}`.trim(),
    };
  }

  /** Writes a script that gives a user's shell the directory and the variables of the steps. @returns its path */
  writeProfile(variables: Variables): string {
    const file = join(this.#directory, "profile.sh");
    const exports = Object.entries({ PATH: this.#path, ...variables }).map(
      ([name, value]) => `export ${name}=${shellWord(value)}\n`,
    );
    writeFileSync(file, `cd ${shellWord(this.#directory)}\n${exports.join("")}`);
    return file;
  }
}

function commandsOf({ target, etcdctl }: Programs): ReadonlyMap<string, Command> {
  const commands = new Map([
    ["faultline-etcd", faultlineCommand("etcd")],
    ["faultline-etcdutl", faultlineCommand("etcdutl")],
    ["etcdctl", faultlineCommand("etcdctl")],
  ]);
  for (const [name, command] of [...Object.entries(target.tools()), ["etcdctl", etcdctl] as const]) {
    if (command !== undefined) commands.set(name, { command, args: [] });
  }
  return commands;
}
