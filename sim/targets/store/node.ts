/*
 * A node that runs the commands of a store file. Its log has no known format.
 */

import { posix } from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import { matcherOf } from "../../../scenarios/run/logs/log-files.ts";
import type { Absences } from "../../../scenarios/targets/store/absences.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import type { HostFiles } from "../../linux/files/host-files.ts";
import { NativeGuest } from "../../linux/guest.ts";
import type { GuestProcess, Launch } from "../../machine/process.ts";
import { GuestNode } from "../../world/node.ts";
import type { LogLine, Stage } from "../../world/stage.ts";
import { setUpMachine } from "./first-start.ts";
import { dataDirectory, ipOf, type PreparedNode } from "./preparation.ts";
import { type Programs, startCommands } from "./programs.ts";
import type { NodeStates } from "./states.ts";

export interface NodeParts extends Pick<PreparedNode, "commands" | "files"> {
  readonly programs: Programs;
  /** What the commands of `initialize` have used. */
  readonly sources: readonly Source[];
  /** The `logs` of the store file. */
  readonly logs?: readonly string[] | undefined;
  /** The wall clock at the start of the run, if it is not the usual one. */
  readonly wallMs: number | undefined;
  readonly stopMs: number | undefined;
  readonly states?: NodeStates | undefined;
  readonly absences?: Absences;
}

/** Go's library, and the packages in which a stall differs little from a slow network or a slow log. */
const neverStalls = new RegExp(
  [
    "^(?:archive|bufio|bytes|compress|container|context|crypto|database|encoding|errors|expvar|flag|fmt|hash|html)[./]",
    "^(?:internal|io|log|math|mime|net|os|path|reflect|regexp|runtime|sort|strings|sync|syscall|text|time|unique|vendor)[./]",
    "^(?:golang\\.org/x|google\\.golang\\.org|go\\.uber\\.org/zap|go\\.opentelemetry\\.io|github\\.com/prometheus)[./]",
    "^[^(]*(?:log|logger|logging|logrus|metrics)(?:/v\\d+)?\\.[^/]*$",
  ].join("|"),
);

export class StoreNode extends GuestNode {
  /** One for each start of a native node. */
  readonly #hostFiles: HostFiles[] = [];
  readonly #parts: NodeParts;

  constructor(stage: Stage, planned: PlannedMember, parts: NodeParts) {
    super(stage, planned, {
      ip: ipOf(stage.plan.members.indexOf(planned)),
      stopMs: parts.stopMs,
      isOwn: (name) => !neverStalls.test(name),
    });
    this.#parts = parts;
    setUpMachine(this.machine, parts.files, parts.wallMs);
  }

  /** The files of this computer that it has used so far. */
  get sources(): readonly Source[] {
    return [...this.#parts.sources, ...this.#hostFiles.flatMap((host) => host.sources)];
  }

  override kill(how: { readonly powerLoss: boolean }): string | undefined {
    const loss = super.kill(how);
    this.#parts.states?.ended?.(this.name);
    return loss;
  }

  protected launch(options: Launch): GuestProcess {
    const { programs, commands, logs = [], states, absences } = this.#parts;
    states?.started(this.name, this.times);
    const onLine: Launch["onLine"] = (line, processId) => {
      if (!states?.takeLine(this.name, line)) options.onLine(line, processId);
    };
    const ending =
      (tell: Launch["onExit"] | undefined): Launch["onExit"] =>
      (exit) => {
        states?.ended?.(this.name);
        tell?.(exit);
      };
    const listeners = { onLine, onExit: ending(options.onExit), onProcessExit: ending(options.onProcessExit) };
    const matchers = logs.map((pattern) => matcherOf(posix.join(dataDirectory, pattern)));
    const isLogFile = (path: string): boolean => matchers.some((matcher) => matcher.test(path));
    const guest = startCommands(programs, commands, {
      ...{ ...options, ...listeners, ...(absences && { absences }) },
      isLogFile,
      giveUp: this.stage.giveUp,
    });
    if (guest instanceof NativeGuest) this.#hostFiles.push(guest.kernel.files.host);
    return guest;
  }

  protected read(line: string): void {
    this.stage.log(this.name, logLineOf(line));
  }
}

const notableLine = /\b(?:warn|warning|wrn|error|err|fatal|ftl|panic|leader|snapshot)\b/i;

export function logLineOf(written: string): LogLine {
  const text = stripVTControlCharacters(written);
  const label = (): string => text.replace(/^(?:\[\d+\] )?[\d/-]{8,10}[T ][\d:.,]{8,}(?:Z|[+-][\d:]+)?\s/, "").trim();
  return {
    text,
    describe: () => ({ label: label(), isNotable: notableLine.test(text) }),
  };
}
