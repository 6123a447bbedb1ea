/*
 * The calls and faults of one story. The history lacks them, so a violation takes its steps from here.
 */
import { textOfBytes } from "../../../../../core/index.ts";
import type { UnrecordedStep } from "../../../../check/verdict.ts";
import type { Work } from "../../../../run/work.ts";
import type { ExercisedCluster } from "./exercised-cluster.ts";

interface Entry extends UnrecordedStep {
  /** The reason for which the call has failed. */
  failure?: string;
  /** Set for a call that may change something. Calls that differ only in their member have the same value. */
  readonly change: string | undefined;
}

/** These change nothing, so they matter only at the end of a story. */
const routine = /^(?:Range|Status|Authenticate|AuthStatus|HashKV|GET|\w+List|\w+Get|LeaseLeases|LeaseTimeToLive)$/;
const changesMax = 12;
const faultsMax = 8;
const lastMax = 3;

export class Journal {
  readonly #nowMs: () => number;
  readonly #entries: Entry[] = [];
  #isClosed = false;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /**
   * Returns the function that notes the failure of the step.
   *
   * @param call its method of gRPC or HTTP, and its fields or its path
   */
  add(
    kind: Entry["kind"],
    text: string,
    call?: { readonly method: string; readonly request: string },
  ): (failure: string) => void {
    const change = call === undefined || routine.test(call.method) ? undefined : `${call.method} ${call.request}`;
    const entry: Entry = { atMs: this.#nowMs(), kind, text, change };
    if (!this.#isClosed) this.#entries.push(entry);
    return (failure) => {
      entry.failure = failure;
    };
  }

  append(other: Journal): void {
    this.#entries.push(...other.#entries);
  }

  /** The story has failed, and only cleans up from now on. */
  close(): void {
    this.#isClosed = true;
  }

  /** The last changes and faults, and the last steps of any kind. Of calls that differ only in their member, it has the first. */
  get steps(): UnrecordedStep[] {
    const firsts = new Map<string, Entry>();
    for (const entry of this.#entries) {
      if (entry.change !== undefined && !firsts.has(entry.change)) firsts.set(entry.change, entry);
    }
    const faults = this.#entries.filter(({ kind }) => kind === "fault").slice(-faultsMax);
    const shown = new Set([...faults, ...[...firsts.values()].slice(-changesMax), ...this.#entries.slice(-lastMax)]);
    return this.#entries
      .filter((entry) => shown.has(entry))
      .map(({ failure, change: _change, ...step }) =>
        failure === undefined ? step : { ...step, text: `${step.text} → ${failure}` },
      );
  }
}

/** The same cluster, which notes each start and end of a member. */
export function withJournal(cluster: ExercisedCluster, journal: Journal): ExercisedCluster {
  function* noted<Result>(text: string, work: Work<Result>): Work<Result> {
    journal.add("fault", text);
    return yield* work;
  }
  return {
    ...cluster,
    kill: (name) => noted(`kill ${name}`, cluster.kill(name)),
    shutDown: (name, withinMs) => noted(`shut down ${name}`, cluster.shutDown(name, withinMs)),
    start: (name, flags) => noted([`start ${name}`, ...(flags ?? [])].join(" "), cluster.start(name, flags)),
  };
}

const bytesShownMax = 40;
const itemsShownMax = 4;

/** The fields that a request sets, for example `{key: "k", prevKv: true}`. */
export function fieldsText(value: unknown): string {
  if (value instanceof Uint8Array) {
    const rest = value.length > bytesShownMax ? ` (${value.length} bytes)` : "";
    return JSON.stringify(textOfBytes(value.subarray(0, bytesShownMax))) + rest;
  }
  if (Array.isArray(value)) {
    const rest = value.length > itemsShownMax ? [`${value.length - itemsShownMax} more`] : [];
    return `[${[...value.slice(0, itemsShownMax).map(fieldsText), ...rest].join(", ")}]`;
  }
  if (typeof value !== "object" || value === null)
    return typeof value === "string" ? JSON.stringify(value) : `${value}`;
  const fields = Object.entries(value)
    .filter(([name, field]) => name !== "$typeName" && Boolean(field))
    .map(([name, field]) =>
      field.case ? `${field.case}: ${fieldsText(field.value)}` : `${name}: ${fieldsText(field)}`,
    );
  return `{${fields.join(", ")}}`;
}
