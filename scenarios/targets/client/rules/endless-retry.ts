/*
 * The rule `endless-retry`. It judges only definite refusals, such as "lease not found" or "compacted". A timeout says
 * nothing about the request, and a call that was refused before the first fault is refused by design.
 */
import type { Operation } from "../../../history/history.ts";
import { operationText, watchText } from "../../../history/operation-text.ts";
import { type Concern, type Evidence, recoveryMs, secondsText } from "./concern.ts";
import { accessesOf } from "./key-ranges.ts";
import type { Instance } from "./records.ts";

/** A call or a watch that has ended. */
interface Attempt {
  /** Equal for the repetitions of one request, whatever values they write. */
  readonly request: string;
  readonly atMs: number;
  readonly refusal: string | undefined;
  readonly text: () => string;
  readonly calls: readonly number[];
  readonly watches: readonly number[];
}

const refusalsMin = 5;
/** A program that has not repeated the call for so long has given up. */
const pauseMsMax = 10_000;

export function endlessRetries({ activity, instances, nowMs, recoverMs = recoveryMs }: Evidence): Concern[] {
  const { healedMs, faults } = activity;
  const [firstFault] = faults;
  if (healedMs === undefined || firstFault === undefined) return [];
  return instances.flatMap((instance) => {
    const byDesign = new Set<string>();
    const series = new Map<string, Attempt[]>();
    for (const attempt of attemptsOf(instance)) {
      const { request, refusal, atMs } = attempt;
      if (refusal === undefined) series.delete(request);
      else if (atMs < firstFault.atMs) byDesign.add(request);
      else if (atMs >= healedMs && !byDesign.has(request)) {
        if (series.get(request)?.push(attempt) === undefined) series.set(request, [attempt]);
      }
    }
    return [...series.values()].flatMap(([first, ...later]): Concern[] => {
      const last = later.at(-1);
      if (first === undefined || last === undefined || nowMs - last.atMs > pauseMsMax) return [];
      const count = later.length + 1;
      const isEndless = count >= refusalsMin && last.atMs - first.atMs >= recoverMs;
      return [
        {
          rule: "endless-retry",
          instance: instance.name,
          text: `${instance.name} has sent ${last.text()} ${count} times in ${secondsText(last.atMs - first.atMs)} since the healing, and each time got "${last.refusal}"`,
          dueMs: isEndless ? nowMs : Number.POSITIVE_INFINITY,
          calls: [...first.calls, ...last.calls],
          watches: [...first.watches, ...last.watches],
          subject: { kind: "refusal", key: refusalKindOf(last), sinceMs: first.atMs },
        },
      ];
    });
  });
}

/** Revisions and the ids of leases differ between two runs. */
const refusalKindOf = ({ request, refusal }: Attempt): string => `${request} ${refusal}`.replace(/\d+/g, "");

/** The kinds of requests that the instance has repeated in spite of their refusal. */
export function repeatedRefusalsOf(instance: Instance): string[] {
  const refused = [...attemptsOf(instance)].filter(({ refusal }) => refusal !== undefined);
  return [...Map.groupBy(refused, refusalKindOf)].flatMap(([kind, { length }]) => (length >= refusalsMin ? kind : []));
}

function* attemptsOf({ calls, watches }: Instance): Generator<Attempt> {
  if (calls.some(({ returned }) => returned?.outcome === "failed")) {
    for (const { event, returned } of calls) {
      const { operation, atMs, id } = event;
      // Several instances may compact to the same revision, and all but the first are refused.
      if (returned === undefined || returned.outcome === "unknown" || operation.op === "compact") continue;
      const refusal = returned.outcome === "failed" ? returned.error : undefined;
      const text = (): string => operationText(operation);
      yield { request: requestOf(operation), atMs, refusal, text, calls: [id], watches: [] };
    }
  }
  for (const { open, end } of watches) {
    if (end?.how !== "refused") continue;
    const request = watchText(open);
    yield { request, atMs: open.atMs, refusal: "canceled", text: () => request, calls: [], watches: [open.watch] };
  }
}

function requestOf(operation: Operation): string {
  const accesses = accessesOf(operation).map((access) => (access.op === "put" ? { ...access, value: "" } : access));
  return JSON.stringify(accesses.length > 0 ? accesses : operation);
}
