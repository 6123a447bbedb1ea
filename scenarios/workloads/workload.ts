/*
 * A workload is one value: the functions of a store file that it calls, its final reads, its check and its texts. It
 * knows no plan, history or world, and sees only its own calls.
 */
import type { Random } from "../../core/index.ts";
import type { Fields } from "../shape.ts";
import type { WrongAnswer } from "./wrong-answer.ts";

export type Awaitable<Value> = Value | PromiseLike<Value>;

/** A request or its answer. Both have the same `op`. */
export interface Tagged {
  readonly op: string;
}

/** What a store file offers: the names of its functions, and its promises. */
export interface Offer {
  readonly has: readonly string[];
  readonly promises: readonly string[];
  /** Its model checks no output, so only its conditions judge what the calls of the model have done. */
  readonly hasEdits?: boolean;
}

/** The promises that no acknowledged write is lost. They differ only in the order of the writes of a key. */
export const lastingPromises = ["durable", "causal-convergence"] as const;

/** Returns the first of these that the store has. */
export const lastingPromiseOf = ({ promises }: Pick<Offer, "promises">) =>
  lastingPromises.find((promise) => promises.includes(promise));

/** Whether either of two concurrent writes of a key may win. */
export const merges = ({ promises }: Pick<Offer, "promises">): boolean => promises.includes("causal-convergence");

export interface Call<Request = Tagged, Answer = Tagged> {
  readonly id: number;
  readonly member: string;
  readonly request: Request;
  readonly answer: Answer | undefined;
  readonly outcome: "ok" | "failed" | "unknown";
  /** The text of a refusal. */
  readonly error: string;
  /** Positions in the history. The return of an unknown outcome follows all others. */
  readonly call: number;
  readonly ret: number;
  /** The times of the call and of its answer. Absent: the history has none. */
  readonly callMs?: number | undefined;
  readonly retMs?: number | undefined;
  /** Names the call in a verdict. */
  text(): string;
}

/** The calls of one workload in a history. */
export interface Calls<Request, Answer> {
  /** In the order in which they were made. */
  readonly calls: readonly Call<Request, Answer>[];
  /** The position at which the final reads begin. */
  readonly finalAt: number;
  /** The positions at which a member has ended or started, in order. Absent: there are none. */
  readonly restarts?: readonly { readonly at: number; readonly member: string }[];
}

/** A transaction of a cycle, and why it must precede the next one. */
export interface CycleStep {
  readonly call: number;
  readonly name: string;
  /** What it did. */
  readonly lines: readonly string[];
  /** "ww", "wr", "rw", "session" or "real time". */
  readonly kind: string;
  readonly reason: string;
}

/** A broken rule, and the ids of the calls that show it. */
export interface Anomaly {
  readonly rule: string;
  readonly text: string;
  readonly calls: readonly number[];
  /** Absent if no single call is to blame. */
  readonly wrongAnswer?: WrongAnswer | undefined;
  /** The part of the store file that is broken. */
  readonly place?: string;
  readonly cycle?: readonly CycleStep[];
  /** If the reads do not show the order of the writes: how it follows from them, in sentences. Cases are indented. */
  readonly argument?: readonly string[];
  /** The levels of isolation that the whole history still meets, and those that it breaks. */
  readonly levels?: {
    readonly meets: readonly string[];
    readonly breaks: readonly string[];
    /** Only in the saved verdicts of earlier releases: the history can hide anomalies. */
    readonly isPartial?: true;
  };
}

export interface Judgement {
  readonly anomalies: readonly Anomaly[];
  /** The number of answers that could have broken the check. */
  readonly judged: number;
  /** Without anomalies: what holds, or why that is undecided. */
  readonly detail: string;
  readonly isUndecided?: true;
  /** A larger budget may decide it. */
  readonly isOutOfSteps?: true;
  /** The names of the parts of the check that had evidence. */
  readonly parts?: readonly string[];
  /** The parts for which calls were made, none of which succeeded. */
  readonly untestedParts?: readonly { readonly name: string; readonly reason: string }[];
}

/** What the final reads show of the acknowledged writes. */
export interface FinalWrites {
  /** A write can occur several times, once for each answer that lacks it. */
  readonly found: readonly { readonly write: Call; readonly violation: Anomaly }[];
  readonly kept: readonly Call[];
  /** Wrong final values that prove no loss. */
  readonly wrong?: readonly Anomaly[];
  /** The number of things that were compared with a final read, and their description. */
  readonly judged: number;
  readonly text: string;
}

export interface FinalRead<Request = Tagged, Answer = Tagged> {
  readonly request: Request;
  /** The store promises that the answer is not stale. */
  readonly isFresh?: boolean;
  /** Returns what the answer lacks. All nodes are then read again: only a write that stays away is lost. */
  awaited?(answer: Answer): Call | "agreement" | undefined;
  /** Returns a write that only one of two answers shows. Each node must show it in the end, or none. */
  differenceOf?(one: Answer, other: Answer): Call | undefined;
  /** Each node is asked, even if only the leader answers other reads. */
  readonly isOfEachNode?: boolean;
}

/** A timer of the world in which the file runs. */
export type Wait = (delayMs: number) => PromiseLike<unknown>;

/** How a world calls a function of the file. It gets a client, and then the arguments of an invocation. */
export interface WorkloadFunction {
  /**
   * @param connection the number of the client
   * @throws TypeError if the result is a mistake of the file; another error if the call has failed
   */
  checked(result: unknown, connection: number, args: readonly unknown[]): unknown;
  /** "nodes": its node and all nodes follow the client. */
  readonly takes?: "nodes" | "no client";
  /** Returns the arguments that the file gets for those of an invocation, which are plain data. */
  argumentsOf?(args: readonly unknown[], wait: Wait | undefined): readonly unknown[];
}

/** The call has failed. It certainly had no effect, unless it `isUncertain`. */
export interface Refusal {
  readonly refusal: string;
  readonly isUncertain?: true;
}

export interface Invocation<Method extends string = string> {
  readonly method: Method;
  readonly args: readonly unknown[];
  /** For a probe: the result that counts as an error. */
  readonly refusal?: string | false;
  /** Names the call in a report. Absent: its method does. */
  readonly name?: string;
}

/** Calls that must all succeed at one node. Each `yield` returns the validated result. */
export type RewriteCalls<Method extends string> = Generator<Invocation<Method>, void, unknown>;

/** One kind of write that a correct store takes in every state of the key, if no other call runs. */
export interface Rewrite<Method extends string> {
  readonly name: string;
  /** Absent: each attempt gets a new key. */
  readonly key?: string;
  /** The request only reads the key, so its success says nothing about a write. */
  readonly isOnlyRead?: boolean;
  /** What the request writes, as the plan names it. */
  readonly value?: string | undefined;
  /** One of them must succeed. Each gets the store's name for the key, and a value that no other call has. */
  readonly ways: readonly ((key: string, mark: string) => RewriteCalls<Method>)[];
}

/** Returns a way of a `Rewrite` whose calls do not depend on each other's results. */
export const wayOf = <Method extends string>(callsOf: (key: string, mark: string) => readonly Invocation<Method>[]) =>
  function* (key: string, mark: string): RewriteCalls<Method> {
    for (const call of callsOf(key, mark)) yield call;
  };

/** Calls that must all work before a run begins. No plan uses their key. */
export interface Probes<Method extends string> {
  readonly keys: readonly string[];
  readonly reads: readonly Invocation<Method>[];
  /** In a run, their errors would be unknown outcomes, which break no check. Some must meet a key that exists. */
  readonly writes: readonly Invocation<Method>[];
  /** Writes for a test after the run. */
  readonly rewrites: readonly Invocation<Method>[];
}

export interface Workload<Request extends Tagged, Answer extends Tagged, Method extends string> {
  /** In the plural, for messages. */
  readonly name: string;
  /** A file has the workload if it has one of these functions. */
  readonly writers: readonly Method[];
  /** The functions that it needs, for messages. */
  readonly needs: string;
  readonly promises: readonly string[];
  /** Its further fields of a store file. */
  readonly fields?: Fields;
  /** Returns the functions and the data that replace its fields in a valid file. @throws an error for the user */
  expand?(file: object): object;
  /** Returns what the file lacks, with the remedy. `isAlone`: it has no other workload. */
  problemOf?(store: Offer, isAlone: boolean): string | undefined;
  checksOf(store: Offer): readonly string[];
  /** `keyOf` returns the store's name for a key of the plan. `answerOf` takes the validated result. */
  invocationOf(
    request: Request,
    keyOf: (key: string) => string,
  ): Invocation<Method> & { answerOf(value: unknown): Answer | Refusal };
  /** Those of missing functions are left out later. `mark` ends each written value, so that a repeated write is new. */
  probesOf(key: string, store: Offer, mark: string): Probes<Method>;
  finalReadsOf(history: Calls<Request, Answer>, store: Offer): readonly FinalRead<Request, Answer>[];
  /** The writes that show after a run whether such a request still works. The final reads do that for reads. */
  rewritesOf(request: Request, store: Offer): readonly Rewrite<Method>[];
  /** The calls that follow all final reads. They need no node. */
  closingOf?(history: Calls<Request, Answer>, store: Offer): readonly Request[];
  /** Absent: the `lastingPromises` do not apply to it. */
  finalWritesOf?(history: Calls<Request, Answer>): FinalWrites;
  /** Returns a problem if a run without faults does not show the effect of each function. No check could then fail. */
  missingEffectOf?(history: Calls<Request, Answer>, store: Offer): string | undefined;
}

/** A call of a general load, in whose place a workload makes its own. */
export interface Slot {
  readonly id: number;
  readonly isRead: boolean;
  /** The call had a large value, so it appends this item. With `ownKey`, the item must be alone in the list of that name. */
  readonly large?: { readonly item: string; readonly ownKey?: string } | undefined;
}

/** The calls that show whether a store keeps an item whole. */
export interface ItemProbe<Method extends string> {
  readonly write: Invocation<Method>;
  readonly read: Invocation<Method>;
  /** Takes the validated result of the read. */
  itemsIn(value: unknown): readonly string[];
}

/** Calls of different clients, in the order of their times. */
export interface Encounter<Request> {
  readonly calls: readonly { readonly afterMs: number; readonly request: Request }[];
  /** By then all should have ended. */
  readonly lengthMs: number;
}

/** A workload whose calls etcd's API lacks. Plans and histories record them as it says, and its check has its name. */
export interface StoreWorkload<Request extends Tagged, Answer extends Tagged, Method extends string>
  extends Workload<Request, Answer, Method> {
  /** By `op`. */
  readonly requestShapes: Fields;
  readonly answerShapes: Fields;
  /** Returns the requests of one plan. It gets the slots in the order of their times. */
  plannerOf(store: Offer, random: Random): (slot: Slot) => Request;
  /** Absent: it has no large items. */
  itemProbeOf?(key: string, item: string): ItemProbe<Method>;
  /** A request says what the store promises for it, so that a history needs no plan. */
  promised?(request: Request, store: Offer): Request;
  /** Returns a problem if the file lacks what a plan's request names. */
  misfitOf?(request: Request, store: Offer): string | undefined;
  /** Its bugs need calls that overlap, even more than faults. A search adds such calls to each run. */
  readonly needsContention?: true;
  /** Returns a few calls that are timed against each other. Their keys begin with `name`, and no other call uses them. */
  encounterOf?(store: Offer, random: Random, name: string): Encounter<Request>;
  /** For shrinking: the keys of a request that has several, and the requests that are one step simpler. */
  keysOf?(request: Request): readonly string[];
  simplerOf?(request: Request): readonly Request[];
  /** It never writes, so it gets slots only if the store has edits, or no other workload. */
  readonly onlyObserves?: true;
  writes(item: Request | Answer): boolean;
  requestText(request: Request): string;
  answerText(answer: Answer): string;
  check(history: Calls<Request, Answer>, stepsMax: number): Judgement;
  readonly texts: {
    /** What holds if the check passes, and what a history lacks in which it could not have failed. */
    readonly meaning: string;
    readonly lack: string;
    /** Its calls, in the plural. */
    readonly reads: string;
    readonly writes: string;
  };
  /** By the name of a rule: what a user suffers if it is broken. */
  readonly harms: { readonly [rule: string]: string };
}

/** Some clients report a refusal with false. As an acknowledgement, it would become a lost write. */
export function notFalse(result: unknown): undefined {
  if (result === false) throw new Error("it returned false");
  return undefined;
}
