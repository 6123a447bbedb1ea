/*
 * Registers: keys that clients read, write, delete, and compare and set. Plans and histories have them as calls of
 * etcd's API. The answers have no revisions, so the checks compare only values.
 */
import { describeValue } from "../../shape.ts";
import { namedValue, wholeValue } from "../large-values.ts";
import {
  type Awaitable,
  lastingPromiseOf,
  merges,
  notFalse,
  type Offer,
  type Refusal,
  type Workload,
} from "../workload.ts";
import {
  compareAndSetAnswer,
  foundAnswer,
  type RangeOperation,
  type RegisterAnswer,
  type RegisterRequest,
  unreported,
} from "./calls.ts";
import { CausalOrder } from "./causal-order.ts";
import { convergenceOf } from "./convergence.ts";
import { missingEffectOf } from "./effects.ts";
import { rewritesOf } from "./rewrites.ts";
import { finalValuesOf, RegisterWrites } from "./writes.ts";

export interface RegisterFile<Client> {
  /** Returns undefined or null if the key does not exist. Keys are short ASCII texts, and values have up to `valueBytesMax`. */
  read?(client: Client, key: string): Awaitable<string | undefined | null>;
  /** Creates or replaces the key. The result false counts as an error. */
  write?(client: Client, key: string, value: string): Awaitable<unknown>;
  /**
   * Writes the key if it has the expected value; undefined: if it does not exist. False: it had another value. "stale":
   * nothing was written, but the compared value may have been an old one.
   */
  compareAndSet?(
    client: Client,
    key: string,
    expected: string | undefined,
    value: string,
  ): Awaitable<boolean | "stale">;
  /**
   * Deletes the key, with the same promises as a write. After the result false, the outcome is unknown. On your own nodes,
   * the drill calls it only after a run, and also for lists.
   */
  remove?(client: Client, key: string): Awaitable<unknown>;
}

export const registerFunctions = {
  read: { checked: textOrMissing },
  write: { checked: notFalse },
  compareAndSet: { checked: wroteOrNot },
  remove: { checked: (result: unknown) => result !== false },
};

/** Stands for the empty value of a client that has seen none, which many stores would take for a missing key. */
const neverWritten = "none";
const staleAnswer: RegisterAnswer = { op: "txn", succeeded: false, isStale: true, responses: [] };

export const registers = {
  name: "keys",
  writers: ["write", "compareAndSet"],
  needs: "write or compareAndSet",
  promises: ["linearizable-writes", "linearizable-reads", "monotonic-reads"],
  problemOf({ has, promises }, isAlone) {
    const canRead = has.includes("read");
    if (!has.includes("write") && !has.includes("compareAndSet")) {
      return canRead ? "store.read: no call writes a key; add write or compareAndSet, or remove read" : undefined;
    }
    const lasting = isAlone ? lastingPromiseOf({ promises }) : undefined;
    const unread = promises.find((it) => !canRead && (it.endsWith("-reads") || it === lasting));
    if (unread !== undefined) return `store.promises: "${unread}" cannot be checked without read; add read`;
    if (!canRead && !has.includes("compareAndSet")) {
      return "store: no call shows whether a write took effect, so no check could fail; add read or compareAndSet";
    }
    const ofReads = promises.find((it) => it.endsWith("-reads") && !promises.includes("linearizable-writes"));
    return ofReads && `store.promises: "${ofReads}" needs "linearizable-writes"; add it`;
  },
  checksOf: ({ has, promises }) => [
    ...(promises.includes("linearizable-writes") ? ["linearizable"] : []),
    ...(has.includes("read") && !promises.includes("linearizable-reads") ? ["serializable"] : []),
  ],
  invocationOf(request, keyOf) {
    if (request.op === "range") {
      const { key } = request;
      return {
        method: "read",
        args: [keyOf(key)],
        answerOf: (value: string | undefined) => foundAnswer(key, value && namedValue(value)),
      };
    }
    if (request.op === "deleteRange") return { method: "remove", args: [keyOf(request.key)], answerOf: removalAnswer };
    const put = request.op === "put" ? request : request.success[0];
    if (put?.op !== "put") throw new Error("a compare-and-set has one put");
    const [key, value] = [keyOf(put.key), wholeValue(put.value)];
    if (request.op === "put") return { method: "write", args: [key, value], answerOf: () => ({ op: "put" }) };
    const [compare] = request.compares;
    return {
      method: "compareAndSet",
      args: [key, compare?.target === "value" ? wholeValue(String(compare.operand)) || neverWritten : undefined, value],
      answerOf: (result: boolean | "stale") => (result === "stale" ? staleAnswer : compareAndSetAnswer(result)),
    };
  },
  probesOf(key, { has }, mark) {
    const write = (value: string) => ({ method: "write", args: [key, value + mark] }) as const;
    const swap = (old: string | undefined, value: string) =>
      ({ method: "compareAndSet", args: [key, old, value + mark] }) as const;
    const canWrite = has.includes("write");
    return {
      keys: [key],
      reads: [{ method: "read", args: [key] }],
      writes: [write("1"), write("2"), swap(undefined, "3"), swap(canWrite ? "2" : "3", "4")],
      rewrites: [canWrite ? write("5") : swap(undefined, "5")],
    };
  },
  finalReadsOf(history, store) {
    const writes = new RegisterWrites(history);
    const catchesUp = store.promises.includes("durable");
    const keys = store.has.includes("read") ? writes.keys : [];
    const order = merges(store) ? new CausalOrder(history) : undefined;
    return keys.map((key) => {
      const converged = order && convergenceOf(order, key);
      return {
        request: readOf(key, store),
        isFresh: store.promises.includes("linearizable-reads"),
        awaited: (answer) =>
          converged?.(answer) ??
          (catchesUp && answer.op === "range" ? writes.replacing(key, answer.kvs[0]?.value) : undefined),
        differenceOf(...answers) {
          const values = new Set(answers.map((answer) => (answer.op === "range" ? answer.kvs[0]?.value : undefined)));
          const writers = [...values].flatMap((value) => writes.writerOf(key, value) ?? []);
          return catchesUp && values.size > 1 ? writers.sort((a, b) => a.call - b.call).at(-1) : undefined;
        },
      };
    });
  },
  rewritesOf,
  finalWritesOf: finalValuesOf,
  missingEffectOf,
} as const satisfies Workload<RegisterRequest, RegisterAnswer, keyof typeof registerFunctions>;

/** A read that may be stale is marked as serializable. */
export function readOf(key: string, { promises }: Offer): RangeOperation {
  const read = { op: "range", key, ...(merges({ promises }) && { merges: true }) } as const;
  if (promises.includes("linearizable-reads")) return read;
  return { ...read, serializable: true, ...(promises.includes("monotonic-reads") && { monotonic: true }) };
}

/** Some clients return false for a missing key, and others for a refusal. */
function removalAnswer(isDone: boolean): RegisterAnswer | Refusal {
  return isDone ? { op: "deleteRange", deleted: unreported } : { refusal: "it returned false", isUncertain: true };
}

function wroteOrNot(result: unknown): boolean | "stale" {
  if (typeof result === "boolean" || result === "stale") return result;
  throw new TypeError(`it returned ${describeValue(result)}; return true or false, or "stale"`);
}

function textOrMissing(result: unknown): string | undefined {
  const value = result ?? undefined;
  if (value === undefined || typeof value === "string") return value;
  throw new TypeError(`it returned ${describeValue(value)}; return a string, or undefined for a missing key`);
}
