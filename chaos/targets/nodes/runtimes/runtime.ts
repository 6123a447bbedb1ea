/*
 * What the preset needs from the program that runs a server: systemd, a container engine or the kubelet. The host's part
 * of the preset, such as the timer and the partitions, is the same for all of them.
 *
 * Each string is shell code for root, and must work with and without `set -e`.
 */
import { shellWord } from "../../../../core/text.ts";
import type { ExitStatus } from "../../../../scenarios/run/exit.ts";
import type { Damage } from "../file/damages.ts";
import { addressOf, type Node } from "../file/nodes-file.ts";

export interface Runtime {
  /** It is part of the names of the lock, the timer and the table, and needs no quotes. */
  readonly name: string;
  /** For messages, such as "the unit etcd". */
  readonly title: string;
  /** The keys of the nodes file that name it. */
  readonly keys: string;
  /** The longest time for which it may defer a start. */
  readonly backOffSeconds: number;
  /** The host may forward the server's packets to another network namespace. */
  readonly isForwarded: boolean;

  /** Sets `$processes` to the folders below /proc of the server's processes. */
  readonly findProcesses: string;
  /** After `kill` and `stop`, the server stays down until `start`. */
  readonly kill: string;
  readonly stop: string;
  readonly pause: string;
  /** `start` and `resume` also succeed for a server that runs. `start` need not wait for it. */
  readonly start: string;
  readonly resume: string;

  /** Succeeds if the server has exited, also while the runtime waits to restart it. */
  readonly isDown: string;
  /** Succeeds if the runtime regards the server as running. */
  readonly isUp: string;
  /** Prints a text that changes with each start of the server. */
  readonly printLastStart: string;
  /** Prints the server's log since that start. */
  readonly printLastLog: string;

  /** The changes that keep a killed server down, for the time of a run. `undo` sets `code=1` if it fails. */
  readonly hold?: { readonly make: string; readonly undo: string; readonly leftover: Leftover };
  /** Prints the facts of the kinds `policy` and `process`. A server that runs has none of the latter. */
  readonly facts: string;
  readonly log: LogSource;
  /** Returns commands that change nothing, and fail with a remedy unless the server is fit for these damages. */
  checks(node: Node, needed: readonly Damage[]): string[];
}

/** Something of the preset that must be gone after a run. `test` succeeds if it exists. */
export interface Leftover {
  readonly name: string;
  readonly test: string;
  readonly repair: string;
}

/** The lines, starts and exits of a server, in their order. */
export interface LogSource {
  /** Returns a script that prints them until SIGTERM. It begins after the cursor, or now if that is empty. */
  follow(cursor: string): string;
  /** Returns a script that prints the lines which `follow` has held back, and exits. */
  rest?(cursor: string): string;
  /** Reads a line of those scripts. Returns undefined for other output, such as an error. */
  read(line: string): LogEntry | undefined;
}

export interface LogEntry {
  readonly cursor?: string;
  readonly event?: ServerEvent | undefined;
  /** Why the source cannot show this server at all. */
  readonly whyBlind?: string | undefined;
}

export type ServerEvent =
  | { readonly type: "line"; readonly text: string }
  /** `started` may follow `starting`, or come alone. */
  | { readonly type: "starting" | "started" | "stopping" }
  /** `mayBeAsked`: the source shows no `stopping`, and the exit may be that of an orderly stop. */
  | { readonly type: "exit"; readonly status: ExitStatus; readonly mayBeAsked?: boolean }
  /** Lines are missing. */
  | { readonly type: "gap"; readonly reason: string };

/** A shell command that prints this text as its error, and exits. */
export const fail = (text: string): string => `{ echo ${shellWord(text)} >&2; exit 1; }`;

export const needsProgram = (program: string, from: string): string =>
  `command -v ${program} >/dev/null || ${fail(`${program} is missing; install ${from} on this node`)}`;

export const portsOf = (node: Node): number[] => [addressOf(node).port, ...node.peerPorts];

/** A filter of ss. */
export const filterOf = (ports: readonly number[]): string =>
  `'${ports.map((port) => `sport = :${port}`).join(" or ")}'`;

/** Sets `$listeners` to the folders below /proc of the processes that listen on these ports. */
export const findListeners = (ports: readonly number[]): string =>
  `listeners=$(ss -Hltnp ${filterOf(ports)} 2>/dev/null | grep -o 'pid=[0-9]*' | sed 's,pid=,/proc/,')`;

/** Prints a fact for each of `$processes` that is paused. */
export const pausedFacts = (owner: string): string => `for process in $processes; do
  if grep -qs '^State:.T' $process/status; then echo "process the process \${process##*/} of ${owner} is paused"; fi
done`;

/** Whether the preset's own command makes one of these damages on the node. */
export const presetMakes = ({ commands }: Node, needed: readonly Damage[], some: readonly Damage[]): boolean =>
  some.some((it) => needed.includes(it) && !(it in commands));
