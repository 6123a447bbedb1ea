/*
 * Follows a unit's journal, and sends the heartbeats for the node's timer. After a reboot or a lost connection, it
 * continues where the journal had ended.
 */
import { shellWord } from "../../../../../core/text.ts";
import { isRecord } from "../../../../../scenarios/shape.ts";
import type { Connection } from "../../../../cluster/ssh/connection.ts";
import { hasWaited } from "../../../load/timers.ts";
import { heartbeat, plainLocale, repairsAfterSeconds, type Unit } from "./timer.ts";

/** One entry of the journal. */
export interface JournalEntry {
  readonly message: string;
  /** systemd has written it about the unit. */
  readonly isOfSystemd: boolean;
  readonly bootId: string;
}

/** A timer that restarts over five times in 10 s hits its start limit, and never fires. */
const heartbeatMs = (repairsAfterSeconds * 1_000) / 6;
const reconnectMs = 2_000;

/** A cursor of another boot may lie beyond the entries that survived it. The first line of the output is no entry. */
export const followScript = (unit: Unit, cursor = ""): string => `cursor=${shellWord(cursor)}
[ -n "$cursor" ] || cursor=$(journalctl -b -n 1 -o export | sed -n 's/^__CURSOR=//p' | head -n 1)
case $cursor in *"b=$(tr -d - </proc/sys/kernel/random/boot_id)"*) from=--cursor=$cursor ;; *) from=--boot ;; esac
printf '{"__CURSOR":"%s","mainPid":"%s"}\\n' "$cursor" "$(systemctl show --value -p MainPID ${unit.name})"
exec journalctl --follow --no-tail --all --quiet -o json --output-fields=MESSAGE,_PID -u ${unit.name} "$from"`;

/** Holds the timer back until the signal. If heartbeats fail, it repairs the node, and the next fault reports that. */
export async function sendHeartbeats(unit: Unit, connection: Connection, signal: AbortSignal): Promise<void> {
  do await connection.run(heartbeat(unit), signal);
  while (await hasWaited(heartbeatMs, signal));
}

/** Connects when it is created. */
export class Journal {
  /** Why entries may be missing at the end. Undefined while the connection works. */
  problem: string | undefined = "the connection has not been made";
  /** Resolves when the first connection works, or has failed. */
  readonly opened: Promise<void>;
  readonly #closing = new AbortController();
  readonly #onEntry: (entry: JournalEntry) => void;
  #cursor = "";
  #following = new AbortController();
  #firstMainPid: unknown;

  constructor(unit: Unit, connection: Connection, onEntry: (entry: JournalEntry) => void) {
    this.#onEntry = onEntry;
    this.opened = new Promise((resolve) => void this.#follow(unit, connection, resolve));
    void sendHeartbeats(unit, connection, this.#closing.signal);
  }

  /** False for a unit without a main process, such as that of an init script. systemd then sees no exit of the server. */
  get showsServer(): boolean {
    return this.#firstMainPid !== "0";
  }

  /** Skips to the journal's end. After the restore of a machine, the cursor may no longer exist. */
  skipToEnd(): void {
    this.#cursor = "";
    this.#following.abort();
  }

  close(): void {
    this.#closing.abort();
    this.#following.abort();
  }

  async #follow(unit: Unit, connection: Connection, onOpen: () => void): Promise<void> {
    do {
      this.#following = new AbortController();
      let lastError = "journalctl has exited";
      const script = `${plainLocale}\n${followScript(unit, this.#cursor)}`;
      const { stderr } = await connection.follow(script, this.#following.signal, (line) => {
        if (this.#read(line)) onOpen();
        else lastError = line;
      });
      this.problem = stderr.trim().split("\n").at(-1) || lastError;
      onOpen();
    } while (await hasWaited(reconnectMs, this.#closing.signal));
  }

  /** Returns false for other output, such as an error of journalctl. */
  #read(line: string): boolean {
    const { __CURSOR: cursor, MESSAGE: text, _PID: pid, _BOOT_ID: bootId, mainPid } = fieldsOf(line);
    if (typeof cursor !== "string") return false;
    this.#firstMainPid ??= mainPid;
    this.problem = cursor === "" ? "its journal is empty" : undefined;
    // The journal gives a message with unprintable bytes as a list of numbers.
    const message = Array.isArray(text) ? Buffer.from(text).toString() : text;
    if (this.showsServer && cursor !== this.#cursor && typeof message === "string")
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
    // The caller keeps such a line as an error.
    return {};
  }
}
