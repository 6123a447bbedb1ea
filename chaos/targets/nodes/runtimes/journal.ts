/*
 * The journal of a unit, as the source of its server's log, starts and exits.
 */
import { shellWord } from "../../../../core/text.ts";
import { type ExitStatus, statusOfCommand } from "../../../../scenarios/run/exit.ts";
import { isRecord } from "../../../../scenarios/shape.ts";
import type { LogEntry, LogSource, ServerEvent } from "./runtime.ts";

export const journalOf = (unit: string): LogSource => ({ follow: (cursor) => followScript(unit, cursor), read });

/** A cursor of another boot may lie beyond the entries that survived it. The first line of the output is no entry. */
const followScript = (unit: string, cursor: string): string => `cursor=${shellWord(cursor)}
[ -n "$cursor" ] || cursor=$(journalctl -b -n 1 -o export | sed -n 's/^__CURSOR=//p' | head -n 1)
case $cursor in *"b=$(tr -d - </proc/sys/kernel/random/boot_id)"*) from=--cursor=$cursor ;; *) from=--boot ;; esac
printf '{"__CURSOR":"%s","mainPid":"%s"}\\n' "$cursor" "$(systemctl show --value -p MainPID ${unit})"
exec journalctl --follow --no-tail --all --quiet -o json --output-fields=MESSAGE,_PID -u ${unit} "$from"`;

function read(line: string): LogEntry | undefined {
  const { __CURSOR: cursor, MESSAGE: text, _PID: pid, mainPid } = fieldsOf(line);
  if (typeof cursor !== "string") return undefined;
  // systemd sees no exit of a server that is not the main process, as in the unit of an init script.
  if (mainPid === "0") return { cursor, whyBlind: "its unit has no main process" };
  // The journal gives a message with unprintable bytes as a list of numbers.
  const message = Array.isArray(text) ? Buffer.from(text).toString() : text;
  if (typeof message !== "string") return { cursor };
  // Podman logs each line with its line break.
  return { cursor, event: pid === "1" ? eventIn(message) : { type: "line", text: message.replace(/\n$/, "") } };
}

function eventIn(notice: string): ServerEvent | undefined {
  if (notice.startsWith("Starting ")) return { type: "starting" };
  // A unit of the type simple logs only "Started".
  if (notice.startsWith("Started ")) return { type: "started" };
  if (notice.startsWith("Stopping ")) return { type: "stopping" };
  const status = statusIn(notice);
  return status && { type: "exit", status };
}

/** systemd logs the status only of an exit that it takes for a failure. */
function statusIn(notice: string): ExitStatus | undefined {
  const [, how, code, name] = /: Main process exited, code=(\w+), status=(\d+)\/(\S+)/.exec(notice) ?? [];
  if (how !== undefined)
    return how === "exited" ? statusOfCommand(Number(code)) : { type: "signal", signal: `SIG${name}` };
  return /: (?:Deactivated successfully|Succeeded)\.$/.test(notice) ? { type: "code", code: 0 } : undefined;
}

function fieldsOf(line: string): { readonly [field: string]: unknown } {
  try {
    const fields: unknown = JSON.parse(line);
    return isRecord(fields) ? fields : {};
  } catch {
    // The caller keeps such a line as an error.
    return {};
  }
}
