/*
 * One lasting ssh connection to a node. The unit's journal comes back over it, and heartbeats for the node's timer go out.
 * It connects again after a reboot or a lost connection, and continues where the journal had ended.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { shellWord } from "../../../../../core/text.ts";
import { isRecord } from "../../../../../scenarios/shape.ts";
import { hasWaited } from "../../../load/timers.ts";
import { heartbeat, repairsAfterSeconds, type Unit } from "./timer.ts";

/** One entry of the journal. */
export interface JournalEntry {
  readonly message: string;
  /** systemd has written it about the unit. */
  readonly isOfSystemd: boolean;
  readonly bootId: string;
}

const heartbeatMs = (repairsAfterSeconds * 1_000) / 6;
const reconnectMs = 2_000;

/** A cursor of another boot may lie beyond the entries that survived it. The first line of the output has only a cursor. */
export const followScript = (unit: Unit, cursor = ""): string => `cursor=${shellWord(cursor)}
[ -n "$cursor" ] || cursor=$(journalctl -b -n 1 -o export | sed -n 's/^__CURSOR=//p' | head -n 1)
case $cursor in *"b=$(tr -d - </proc/sys/kernel/random/boot_id)"*) from=--cursor=$cursor ;; *) from=--boot ;; esac
printf '{"__CURSOR":"%s"}\\n' "$cursor"
journalctl --follow --no-tail --all --quiet -o json --output-fields=MESSAGE,_PID -u ${unit.name} "$from" &
while kill -0 $! && [ -n "$(timeout ${repairsAfterSeconds} head -n 1)" ]; do ${heartbeat(unit)}; done
kill $!`;

/** Connects when it is created. */
export class Journal {
  /** Why entries may be missing at the end. Undefined while the connection works. */
  problem: string | undefined = "the connection has not been made";
  /** Resolves when the first connection works, or has failed. */
  readonly opened: Promise<void>;
  readonly #closing = new AbortController();
  readonly #onEntry: (entry: JournalEntry) => void;
  #cursor = "";
  #child: ChildProcess | undefined;

  /** @param wordsOf returns the command that runs a script as root on the node */
  constructor(unit: Unit, wordsOf: (script: string) => readonly string[], onEntry: (entry: JournalEntry) => void) {
    this.#onEntry = onEntry;
    const follow = async (onOpen: () => void): Promise<void> => {
      do {
        this.problem = await this.#connect(wordsOf(followScript(unit, this.#cursor)), onOpen);
        onOpen();
      } while (await hasWaited(reconnectMs, this.#closing.signal));
    };
    this.opened = new Promise((resolve) => void follow(resolve));
  }

  /** Connects again, and skips to the journal's end. After the restore of a machine, the cursor may no longer exist. */
  skipToEnd(): void {
    this.#cursor = "";
    this.#disconnect();
  }

  close(): void {
    this.#closing.abort();
    this.#disconnect();
  }

  #disconnect(): void {
    this.#child?.stdin?.end();
    this.#child?.kill();
  }

  /** Returns why the connection has ended. Ctrl-C at the terminal does not reach it, but the end of this process does. */
  #connect([program = "", ...args]: readonly string[], onOpen: () => void): Promise<string> {
    const child = spawn(program, args, { detached: true });
    this.#child = child;
    let lastError = "the connection has ended";
    const beat = (): void => void child.stdin.write("beat\n");
    const beats = setInterval(beat, heartbeatMs);
    beat();
    // A failed heartbeat means that ssh has exited, which has its own event.
    child.stdin.on("error", () => undefined);
    createInterface(child.stderr).on("line", (line) => (lastError = line));
    createInterface(child.stdout).on("line", (line) => {
      if (!child.killed && this.#read(line)) onOpen();
    });
    return new Promise<string>((resolve) => {
      child.on("error", ({ message }) => resolve(message)).on("exit", () => resolve(lastError));
    }).finally(() => clearInterval(beats));
  }

  /** Returns false for other output, such as that of a login script. */
  #read(line: string): boolean {
    const { __CURSOR: cursor, MESSAGE: text, _PID: pid, _BOOT_ID: bootId } = fieldsOf(line);
    if (typeof cursor !== "string") return false;
    this.problem = cursor === "" ? "its journal is empty" : undefined;
    // The journal gives a message with unprintable bytes as a list of numbers.
    const message = Array.isArray(text) ? Buffer.from(text).toString() : text;
    if (cursor !== this.#cursor && typeof message === "string")
      this.#onEntry({ message, isOfSystemd: pid === "1", bootId: String(bootId) });
    this.#cursor = cursor;
    return true;
  }
}

function fieldsOf(line: string): { readonly [field: string]: unknown } {
  try {
    const fields: unknown = JSON.parse(line);
    return isRecord(fields) ? fields : {};
  } catch {
    // A lost connection cuts its last line, and the next connection repeats that entry.
    return {};
  }
}
