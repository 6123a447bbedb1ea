/*
 * Counts what one node uses, and remembers its last calls, lines and files. It only listens, so the run stays the same.
 */
import { unreachable } from "../../../core/index.ts";
import type { BudgetName } from "../../plan/budget-limits.ts";
import {
  type Culprit,
  type FileSizes,
  largestFile,
  largestProgram,
  repeatedCalls,
  repeatedFile,
  repeatedLine,
} from "./excess.ts";

/** The unit of the limits. */
export const bytesPerMb = 1_000_000;
/** Sending or writing so many bytes costs the simulator as much as a system call. */
export const bytesPerEvent = 8_192;
/** The same for reading. */
export const readBytesPerEvent = 32_768;
/** A node that waits regains all its events in this time. */
export const eventsRefillMs = 25_000;
/** Keeping and checking a shorter line costs no less. */
const lineBytesMin = 200;
/** The budgets are compared with the use after each such amount. */
const reviewEvery = { events: 256, outputBytes: 65_536 };
/** A longer skip of a clock gives no more events, so that a loop after it still ends. */
const skipMsMax = 300_000;
const recentMax = 512;
/** A rarer line, message or write is taken for other work beside the loop. */
const eventsPerEffectMax = 100;

/** The last items of a long series, in any order. */
class Recent {
  readonly items: string[] = [];
  #count = 0;

  add(item: string): void {
    this.items[this.#count++ % recentMax] = item;
  }
}

/** What a meter needs of the budgets of its run. */
interface Reviewer {
  review(): void;
  limitOf(name: BudgetName): number;
  usualOf(name: BudgetName): number;
  noteDemand(name: BudgetName, used: number): void;
  readonly memoryShareMb: number;
  readonly isExceeded: boolean;
}

/** The use of one process. */
export interface ProcessUse {
  readonly program: string;
  readonly amount: number;
}

/** Get it from `Budgets.meterOf`. */
export class Meter {
  /** In the units of the limits. `Budgets` subtracts what time and load allow. */
  readonly used: Record<BudgetName, number> = { events: 0, outputMb: 0, diskMb: 0, residentMb: 0, threads: 0 };
  /** The file systems of the node, by their names. */
  readonly volumes = new Map<string, { usedBytes(): number; files(): FileSizes }>();
  readonly node: string;
  readonly budgets: Reviewer;
  readonly #recent = { calls: new Recent(), lines: new Recent(), files: new Recent() };
  readonly #processes: Record<"residentMb" | "threads", readonly ProcessUse[]> = { residentMb: [], threads: [] };
  readonly #unreviewed = { events: 0, outputBytes: 0 };
  /** All events so far, and their number at the last effects of each kind. */
  #events = 0;
  readonly #effects: Record<"line" | "file" | "message", number[]> = { line: [], file: [], message: [] };
  #unendedBytes = 0;
  /** Undefined until the cluster serves. */
  #startEvents: number | undefined;

  constructor(node: string, budgets: Reviewer) {
    this.node = node;
    this.budgets = budgets;
  }

  /** All events so far. Unlike `used`, they never shrink with time. */
  get work(): number {
    return this.#events;
  }

  /** @param events its cost, where 1 is that of a usual system call */
  noteCall(name: string, events = 1): void {
    this.#recent.calls.add(name);
    this.noteWork(events);
  }

  /** Adds a cost that is no call of its own. */
  noteWork(events: number): void {
    this.#events += events;
    this.used.events += events;
    this.#add("events", events);
  }

  /** Earlier calls have turned out to be free. Time may have paid for them already, so this saves nothing for later. */
  noteRefund(events: number): void {
    if (this.used.events > 0) this.used.events = Math.max(0, this.used.events - events);
  }

  /** The node has computed for that time. Only the time in which it waits gives events back. */
  noteBusy(durationMs: number): void {
    this.used.events += (this.budgets.usualOf("events") * durationMs) / eventsRefillMs;
  }

  /** Takes one write, and the lines that it completes. Returns those to keep, which are few after an excess. */
  noteOutput(bytes: number, lines: readonly string[]): readonly string[] {
    for (const line of lines.slice(-recentMax)) {
      this.#recent.lines.add(line);
      this.#noteEffect("line");
    }
    this.#unendedBytes = lines.length > 0 ? 0 : this.#unendedBytes + bytes;
    const countedBytes = Math.max(bytes, lineBytesMin * lines.length);
    this.used.outputMb += countedBytes / bytesPerMb;
    this.#add("outputBytes", countedBytes);
    return this.budgets.isExceeded ? lines.slice(0, recentMax) : lines;
  }

  /** The node has written or created that file. */
  noteFile(path: string): void {
    this.#recent.files.add(path);
    this.#noteEffect("file");
  }

  noteMessage(): void {
    this.#noteEffect("message");
  }

  /** Replaces the earlier measurement of all processes. */
  noteProcesses(name: "residentMb" | "threads", processes: readonly ProcessUse[]): void {
    this.#processes[name] = processes;
    this.used[name] = processes.reduce((sum, { amount }) => sum + amount, 0);
    if (this.used[name] > (name === "threads" ? this.budgets.limitOf(name) : 0)) this.budgets.review();
  }

  /** The cluster serves. Each later start of the node may take as many events for free as the first one. */
  endFirstStart(): void {
    this.#startEvents = this.#events;
    this.used.events = 0;
  }

  /** The node or a command starts. A start of unknown cost gets a whole further budget. */
  noteStart(): void {
    this.used.outputMb = 0;
    const free = this.#startEvents ?? this.budgets.usualOf("events");
    this.used.events = Math.max(0, this.used.events) - free;
  }

  /** Its clock has skipped that time. A periodic timer may then do the work of all missed periods at once. */
  noteSkip(durationMs: number): void {
    const free = (this.budgets.usualOf("events") * Math.min(durationMs, skipMsMax)) / eventsRefillMs;
    this.used.events = Math.max(0, this.used.events) - free;
  }

  /** Says what the node has used that budget for. */
  culpritOf(name: BudgetName): Culprit {
    switch (name) {
      case "events":
        return this.#loop();
      case "outputMb":
        return repeatedLine(2 * this.#unendedBytes > this.used.outputMb * bytesPerMb ? [] : this.#recent.lines.items);
      case "diskMb":
        return largestFile(
          [...this.volumes.values()].flatMap(({ files }) => files()),
          this.used.diskMb * bytesPerMb,
        );
      case "residentMb":
      case "threads": {
        const sums = new Map<string, number>();
        for (const { program, amount } of this.#processes[name]) sums.set(program, amount + (sums.get(program) ?? 0));
        return largestProgram([...sums].reduce((most, next) => (next[1] > most[1] ? next : most))[0]);
      }
      default:
        return unreachable(name);
    }
  }

  /** The shares of the calls differ from run to run, so a frequent effect is the better signature. */
  #loop(): Culprit {
    const calls = repeatedCalls(this.#recent.calls.items);
    const effects = [
      ["line", repeatedLine(this.#recent.lines.items)],
      ["message", { text: "it keeps sending messages", identity: "messages" }],
      ["file", repeatedFile(this.#recent.files.items)],
    ] as const;
    const span = this.used.events / 4;
    const counts = effects.map(([kind]) => this.#effects[kind].filter((events) => events > this.#events - span).length);
    const needed = Math.max(Math.min(recentMax, span / eventsPerEffectMax), ...counts);
    const [, effect] = effects[counts.indexOf(needed)] ?? [];
    return effect === undefined ? calls : { ...effect, text: `${effect.text}, and ${calls.text}` };
  }

  #noteEffect(kind: "line" | "file" | "message"): void {
    if (this.#effects[kind].push(this.#events) > recentMax) this.#effects[kind].shift();
  }

  #add(kind: keyof typeof reviewEvery, amount: number): void {
    this.#unreviewed[kind] += amount;
    if (this.#unreviewed[kind] < reviewEvery[kind]) return;
    this.#unreviewed[kind] = 0;
    this.budgets.review();
  }
}
