/*
 * Keeps the repairs that are due outside the drill's process, as a shell script. An exit guard runs the script if the
 * drill is killed. A copy in the run directory stays until the repairs have succeeded, for the case that the guard is
 * killed too, as with the container of a cancelled CI job.
 */

import { renameSync, rmSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { messageOf, shellWord } from "../../../../core/text.ts";
import { ExitGuard } from "../../../cluster/process/exit-guard.ts";
import { loginPauseSeconds, sshWordsOf } from "../../../cluster/ssh/connection.ts";
import { type NodeCommand, printScript } from "./node-commands.ts";

/** The repairs of one node, in order. */
export interface NodeRepairs {
  readonly name: string;
  readonly commands: readonly NodeCommand[];
  /** The script only prints these, because a restore has not finished. */
  readonly withheld: readonly NodeCommand[];
  /** A command that makes a fault may run until then, and undo an earlier repair. Milliseconds since 1970. */
  readonly unsettledUntilMs: number;
}

/** Pause between two attempts to repair a node. */
export const repairPauseSeconds = 2;
const quickLoginsMax = 3;

export class DueRepairs {
  /** The script; undefined without a run directory. */
  readonly path: string | undefined;
  readonly #commandSeconds: number;
  readonly #guard = new ExitGuard();

  constructor(directory: string | undefined, commandSeconds: number) {
    // A later drill in the same directory must not replace the script.
    this.path = directory === undefined ? undefined : resolve(directory, `repair-${Date.now()}.sh`);
    this.#commandSeconds = commandSeconds;
  }

  set(nodes: readonly NodeRepairs[]): void {
    const script = nodes.length === 0 ? "" : this.#scriptOf(nodes);
    const { path } = this;
    const log = path === undefined ? "" : ` 2>&1 | tee -a ${shellWord(path.replace(/sh$/, "log"))}`;
    this.#guard.set(script === "" ? "" : `sh -c ${shellWord(script)}${log}`);
    if (path === undefined) return;
    try {
      if (script === "") rmSync(path, { force: true });
      else {
        writeFileSync(`${path}.new`, script, { mode: 0o700 });
        renameSync(`${path}.new`, path);
      }
    } catch (error) {
      // A full disk must not prevent a repair.
      process.emitWarning(`the due repairs cannot be stored: ${messageOf(error)}`);
    }
  }

  /** Ends the guard and keeps the file. */
  leaveToOperator(): void {
    this.#guard.set("");
  }

  /** The nodes are repaired at the same time, because a start may wait for a quorum. */
  #scriptOf(nodes: readonly NodeRepairs[]): string {
    const limit = this.#commandSeconds;
    const starts = nodes.map(({ name, commands, withheld, unsettledUntilMs }) =>
      [
        `${name}() {`,
        "  code=0",
        ...commands.map(scriptLineOf),
        withheld.length === 0 ? "  return $code" : refusalOf(name, withheld),
        "}",
        `repair ${name} ${Math.ceil(unsettledUntilMs / 1_000)} & pids="$pids $!"`,
      ].join("\n"),
    );
    return `#!/bin/sh
# Repairs that a drill of Faultline owes these nodes. The script deletes itself when all have succeeded.

# Repeats the repairs of node $1 until they succeed after the time $2, at which its faults are complete.
repair() {
  now=$(date +%s)
  end=$(((now > $2 ? now : $2) + ${limit}))
  until "$1" && [ "$now" -ge "$2" ]; do
    if [ "$now" -ge "$end" ]; then echo "$1 is not repaired"; return 1; fi
    sleep ${repairPauseSeconds}
    now=$(date +%s)
  done
  echo "$1 is repaired"
}

# A firewall may limit the rate of logins. Each node has its own count.
logins=0
pace() { [ $((logins += 1)) -le ${quickLoginsMax} ] || sleep ${loginPauseSeconds}; }

# macOS has no timeout.
limited=
if command -v timeout >/dev/null; then limited="timeout ${limit}"; fi

cd ${shellWord(process.cwd())}
pids=
${starts.join("\n")}
code=0
for pid in $pids; do wait "$pid" || code=1; done
${this.path === undefined ? "" : `[ $code = 0 ] && rm -f ${shellWord(this.path)}\n`}exit $code
`;
  }
}

function refusalOf(name: string, withheld: readonly NodeCommand[]): string {
  const lines = [
    `${name} stays down, because its restore was in progress; check its data, then run:`,
    ...withheld.map(({ line }) => line),
  ];
  return `  printf '%s\\n' ${lines.map(shellWord).join(" ")}; exit 1`;
}

/** `timeout` ends all children of its command. */
const scriptLineOf = ({ sent, route, mayBeParent }: NodeCommand): string =>
  route === undefined
    ? `  ${mayBeParent ? "" : "$limited "}sh -c ${shellWord(sent)} </dev/null || code=1`
    : `  pace; ${printScript(sent)} | $limited ${sshWordsOf(route, "sh").map(shellWord).join(" ")} || code=1`;
