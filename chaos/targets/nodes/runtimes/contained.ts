/*
 * What the containers of an engine and those of a pod share: signals, the test of their volumes, and the format in which
 * their scripts print a log.
 */
import { isOrderly, statusOfCommand } from "../../../../scenarios/run/exit.ts";
import type { Node } from "../file/nodes-file.ts";
import { fail, findListeners, type LogEntry, portsOf } from "./runtime.ts";

/** Sends a signal to each of `$processes`. One may have exited meanwhile. */
export const signalProcesses = (signal: "STOP" | "CONT" | "TERM" | "KILL"): string =>
  `for process in $processes; do kill -${signal} \${process##*/} || [ ! -e $process ]; done`;

/** Succeeds if one of `$processes` listens on a port of the node, in the host's network. */
export const listensOnHost = (node: Node): string => `{ ${findListeners(portsOf(node))}
  printf '%s\\n' $processes | grep -qxF "\${listeners:-none}"; }`;

/**
 * Fails if one of `$processes` has a file of etcd on the container's own file system. A new container would then start
 * without its data, and the host could not copy it.
 *
 * @param isReplaced each start makes a new container, which also gets new anonymous volumes
 */
export function checkVolume(title: string, isReplaced: boolean): string {
  const lost = ["^([^ ]+ ){4}/ ", "^([^ ]+ ){3}/ .* - tmpfs ", ...(isReplaced ? ["/volumes/[0-9a-f]{64}/_data"] : [])];
  return `for process in $processes; do for file in $(find $process/fd -lname '*/member/*' 2>/dev/null); do
  mount=$(sed -n 's/^mnt_id:[[:space:]]*//p' $process/fdinfo/\${file##*/}) || continue
  ! grep "^$mount " $process/mountinfo | grep -Eq '${lost.join("|")}' ||
    ${fail(`the data directory of ${title} is outside any lasting volume; move it to a named volume or a directory of the host`)}
done; done`;
}

/**
 * Reads a line of the server, which begins with its time, or one of these: `at CURSOR`, `start`, `exit CODE`, `exit` without
 * a known code, and `gap REASON`.
 */
export function readContainerLog(line: string): LogEntry | undefined {
  const [, text] = /^\d{4}-\d\d-\d\dT\S+ (?:std(?:out|err) [FP] ?)?(.*)$/s.exec(line) ?? [];
  if (text !== undefined) return { event: { type: "line", text } };
  const [, kind, value] = /^(at|start|exit|gap)(?: (.+))?$/.exec(line) ?? [];
  if (kind === "at" && value !== undefined) return { cursor: value };
  if (kind === "gap" && value !== undefined) return { event: { type: "gap", reason: value } };
  if (kind === "start") return { event: { type: "starting" } };
  if (kind !== "exit") return undefined;
  if (value === undefined) return { event: { type: "exit", status: { type: "unseen" }, mayBeAsked: true } };
  const status = statusOfCommand(Number(value));
  return { event: { type: "exit", status, mayBeAsked: isOrderly(status) } };
}
