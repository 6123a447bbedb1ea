/*
 * Follows a server's log, and sends the heartbeats for the node's timer. After a reboot or a lost connection, it continues
 * where the log had ended.
 */
import type { Connection } from "../../../cluster/ssh/connection.ts";
import { hasWaited } from "../../../drill/load/timers.ts";
import type { ServerEvent } from "../runtimes/runtime.ts";
import { heartbeat, type Preset, plainLocale, repairsAfterSeconds } from "./timer.ts";

/** A timer that restarts over five times in 10 s hits its start limit, and never fires. */
const heartbeatMs = (repairsAfterSeconds * 1_000) / 6;
const reconnectMs = 2_000;
const bootPrefix = "boot ";

export const followScript = ({ runtime }: Preset, cursor = ""): string =>
  `echo "${bootPrefix}$(cat /proc/sys/kernel/random/boot_id)"\n${runtime.log.follow(cursor)}`;

/** Holds the timer back until the signal. If heartbeats fail, it repairs the node, and the next fault reports that. */
export async function sendHeartbeats(preset: Preset, connection: Connection, signal: AbortSignal): Promise<void> {
  do await connection.run(heartbeat(preset), signal);
  while (await hasWaited(heartbeatMs, signal));
}

/** Receives what a log shows. */
export interface LogReader {
  read(event: ServerEvent): void;
  /** The machine has rebooted since the last event. */
  noteBoot(): void;
}

/** Connects when it is created. */
export class ServerLog {
  /** Why entries may be missing at the end. Undefined while the connection works. */
  problem: string | undefined = "the connection has not been made";
  /** Why it shows nothing of the server. It is known after `opened`. */
  whyBlind: string | undefined;
  /** Resolves when the first connection works, or has failed. */
  readonly opened: Promise<void>;
  readonly #preset: Preset;
  readonly #connection: Connection;
  readonly #reader: LogReader;
  readonly #closing = new AbortController();
  #cursor = "";
  #bootLine: string | undefined;
  #following = new AbortController();
  #hasRead = false;

  constructor(preset: Preset, connection: Connection, reader: LogReader) {
    this.#preset = preset;
    this.#connection = connection;
    this.#reader = reader;
    this.opened = new Promise((resolve) => void this.#follow(resolve));
    void sendHeartbeats(preset, connection, this.#closing.signal);
  }

  /** Skips to the log's end. After the restore of a machine, the cursor may no longer exist. */
  skipToEnd(): void {
    this.#cursor = "";
    this.#following.abort();
  }

  /** Reads the lines that are still held back, and ends the heartbeats. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#following.abort();
    const rest = this.#preset.runtime.log.rest?.(this.#cursor);
    if (rest === undefined || this.problem !== undefined) return;
    const { exitCode, error } = await this.#run(rest, AbortSignal.timeout(this.#preset.commandSeconds * 1_000));
    if (exitCode !== 0) this.problem = error;
  }

  async #follow(onOpen: () => void): Promise<void> {
    do {
      this.#following = new AbortController();
      const { error } = await this.#run(followScript(this.#preset, this.#cursor), this.#following.signal, onOpen);
      if (!this.#closing.signal.aborted) this.problem = error;
      onOpen();
    } while (await hasWaited(reconnectMs, this.#closing.signal));
  }

  async #run(script: string, signal: AbortSignal, onEntry?: () => void) {
    let lastError = "the command that reads it has exited";
    const { exitCode, stderr } = await this.#connection.follow(`${plainLocale}\n${script}`, signal, (line) => {
      if (line.startsWith(bootPrefix)) this.#readBoot(line);
      else if (this.#read(line)) onEntry?.();
      else lastError = line;
    });
    return { exitCode, error: stderr.trim().split("\n").at(-1) || lastError };
  }

  #readBoot(line: string): void {
    if (line !== (this.#bootLine ?? line)) this.#reader.noteBoot();
    this.#bootLine = line;
  }

  /** Returns false for other output. A source may repeat the entry at its cursor. */
  #read(line: string): boolean {
    const entry = this.#preset.runtime.log.read(line);
    if (entry === undefined) return false;
    const { cursor, event, whyBlind } = entry;
    if (!this.#hasRead) this.whyBlind = whyBlind;
    this.#hasRead = true;
    this.problem = cursor === "" ? "it is empty" : undefined;
    if (event !== undefined && this.whyBlind === undefined && cursor !== this.#cursor) this.#reader.read(event);
    this.#cursor = cursor ?? this.#cursor;
    return true;
  }
}
