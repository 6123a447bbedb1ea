/*
 * A story is one short sequence of calls of an exercise, with names that nothing else uses. All its earlier calls were
 * acknowledged, so it knows exactly what each member must answer. If a call fails, the story ends.
 */

import { bytesOfText, type MemberConfig, type Random, textOfBytes } from "../../../../../core/index.ts";
import type { DescMessage, MessageInitShape, MessageShape } from "../../../../../core/wire/any-message.ts";
import { KV, type ResponseHeader } from "../../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { KeyValue } from "../../../../../core/wire/gen/mvccpb/kv_pb.ts";
import { compareText } from "../../../../history/operations.ts";
import { anyMagnitude, someOf, withProbability } from "../../../../random-values.ts";
import { type Signal, type Work, waitFor } from "../../../../run/work.ts";
import type { ExercisedCluster } from "./exercised-cluster.ts";
import type { Journal } from "./journal.ts";
import type { CallOptions, MemberApi, Method } from "./member-api.ts";
import { CallFailed, EarlyEnd, Mismatch, NotRefused, Unsettled } from "./outcomes.ts";

/** Verifies at one member what a finished story has left. It must hold for the rest of the run. */
export type Fact = (member: MemberApi) => Work;

/** A state of the cluster that a story turns on and off. A failed step is repeated, so it must allow for its own effects. */
export interface Condition {
  begin(): Work<unknown>;
  end(): Work<unknown>;
  /** The member has applied all changes. */
  verify(member: MemberApi, isOn: boolean): Work;
}

/** The cluster and the phase, as one story sees them. */
export interface Stage {
  readonly cluster: ExercisedCluster;
  /** The voters that run now. */
  readonly members: () => readonly MemberApi[];
  readonly config: MemberConfig;
  /** The members are Faultline's. */
  readonly isOwn: boolean;
  readonly hasV2: boolean;
  /** The faults are over, and so is the history. */
  readonly isCalm: boolean;
  /** Whether a story may change keys. */
  readonly mayWrite: boolean;
  /** Calls are costly, so a story has few keys and rounds, and seldom a large request. */
  readonly isSmall: boolean;
  /** A story takes each of its costly steps. */
  readonly isThorough: boolean;
  /** Longest pause after a write; 0: none. */
  readonly pauseMs: number;
  /** Ends the phase. */
  readonly signal: Signal;
  /** May start a background task at a member, such as a defragmentation. */
  readonly disturb: () => void;
  readonly keep: (fact: Fact) => void;
  readonly journal: Journal;
  /** Lists the exercise as not tested, because the story leaves out a part of it. */
  readonly skip: (reason: string) => void;
}

export type Exercise = (story: Story) => Work<unknown>;

/** Time for which a story waits for something that a healthy cluster does at once. */
const settleMs = 4_000;
/** Time for repeating calls, each of which an election may hold up until its time limit. */
export const retryMs = 15_000;
const readAttemptsMax = 4;

export class Story {
  readonly stage: Stage;
  readonly random: Random;
  /** Unique in the run. */
  readonly name: string;

  constructor(stage: Stage, name: string, random: Random) {
    this.stage = stage;
    this.name = name;
    this.random = random;
  }

  anyMember(): MemberApi {
    const [member] = someOf(this.random, this.stage.members(), 1);
    if (member === undefined) throw new CallFailed("a call", "no member runs");
    return member;
  }

  chance = (percent: number): boolean => withProbability(this.random, percent);
  upTo = (max: number, min = 1): number => anyMagnitude(this.random, { min, max });
  /** The same as `chance` for a costly step, which a thorough story always takes, and a small one seldom. */
  affords = (percent: number): boolean =>
    this.stage.isThorough || this.chance(this.stage.isSmall ? percent / 4 : percent);

  /** Calls any member. A background task may begin just before or just after the write. */
  *write<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    init: MessageInitShape<In>,
    options: CallOptions = {},
  ): Work<MessageShape<Out>> {
    const { signal, disturb } = this.stage;
    if (this.chance(5)) disturb();
    const response = yield* this.anyMember().call(method, init, { signal, ...options });
    yield* this.afterWrite();
    return response;
  }

  *afterWrite(): Work {
    const { disturb, pauseMs } = this.stage;
    if (this.chance(15)) disturb();
    if (pauseMs > 0) yield* this.pause(this.random.below(pauseMs));
  }

  /** Repeats work without an effect at other members until it succeeds, so that a story outlasts a fault. */
  *read<Result>(work: (member: MemberApi) => Work<Result>): Work<Result> {
    const untilMs = this.stage.cluster.nowMs() + (this.stage.isCalm ? settleMs : 0);
    for (let attempt = 1; ; attempt++) {
      try {
        return yield* work(this.anyMember());
      } catch (error) {
        if (!(error instanceof CallFailed) || (attempt >= readAttemptsMax && this.stage.cluster.nowMs() > untilMs))
          throw error;
        yield* this.pause(100 * attempt);
      }
    }
  }

  /** Verifies the fact now, and lets the run verify it again later. */
  *keep(fact: Fact): Work {
    this.stage.keep(fact);
    yield* this.read(fact);
  }

  /** Repeats the work for some seconds until it finds no mismatch. @throws Unsettled */
  *eventually<Result>(work: () => Work<Result>, withinMs = settleMs): Work<Result> {
    const untilMs = this.stage.cluster.nowMs() + withinMs;
    for (let attempt = 1; ; attempt++, yield* this.pause(50)) {
      try {
        return yield* work();
      } catch (error) {
        if (!(error instanceof EarlyEnd)) throw error;
        // One call that waits for its time limit must not use up all attempts.
        if (attempt >= 3 && this.stage.cluster.nowMs() > untilMs)
          throw new Unsettled(error.rule, `${error.message} (for ${withinMs} ms)`, error.call);
      }
    }
  }

  /** @throws Unsettled when the phase is over */
  *pause(ms: number): Work {
    yield* sleep(this.stage, ms);
    if (this.stage.signal.isAborted) throw new Unsettled("interrupted", "the phase is over");
  }
}

/** Ends early when the phase is over. */
export const sleep = ({ cluster, signal }: Pick<Stage, "cluster" | "signal">, ms: number): Work =>
  waitFor((done) => {
    const forget = signal.listen(done);
    cluster.later(ms, () => done(forget()));
  });

/** Orders any values by their texts. */
export const asTexts = (a: unknown, b: unknown): number => compareText(String(a), String(b));

/** Compares plain data: primitives, lists and objects. */
function isEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return Object.is(a, b);
  const fields = Object.keys(a);
  if (Array.isArray(a) !== Array.isArray(b) || fields.length !== Object.keys(b).length) return false;
  return fields.every((field) => Object.hasOwn(b, field) && isEqual(Reflect.get(a, field), Reflect.get(b, field)));
}

const shownMax = 300;
const shown = (value: unknown): string =>
  (JSON.stringify(value, (_name, each) => (typeof each === "bigint" ? String(each) : each)) ?? "nothing").slice(
    0,
    shownMax,
  );

/** @throws Mismatch, which names the first difference of two lists */
export function expectEqual(rule: string, what: string, actual: unknown, expected: unknown): void {
  if (isEqual(actual, expected)) return;
  if (!Array.isArray(actual) || !Array.isArray(expected)) {
    throw new Mismatch(rule, `${what}: got ${shown(actual)}, expected ${shown(expected)}`);
  }
  const found = expected.findIndex((item, position) => !isEqual(item, actual[position]));
  const position = found < 0 ? expected.length : found;
  const sizes = `${actual.length} items, expected ${expected.length}`;
  expectEqual(rule, `${what} (${sizes}), item ${position + 1}`, actual[position], expected[position]);
}

/**
 * @param kind equal for the calls that one bug lets pass, whichever member and caller they have
 * @throws Mismatch if the call succeeds; CallFailed if it fails for another reason
 */
export function* expectRefusal(rule: string, what: string, call: Work<unknown>, reason: RegExp, kind = what): Work {
  const succeeds = function* (): Work<true> {
    yield* call;
    return true;
  };
  if (yield* unless(reason, succeeds())) {
    throw new NotRefused(rule, `${what} succeeded; expected the refusal "${reason.source.split("|")[0]}"`, {
      text: what,
      kind,
    });
  }
}

/** Returns undefined if the member refuses the call for this reason. */
export function* unless<Result>(reason: RegExp, call: Work<Result>): Work<Result | undefined> {
  try {
    return yield* call;
  } catch (error) {
    if (error instanceof CallFailed && reason.test(error.reason)) return undefined;
    throw error;
  }
}

/** Returns the reason for which the work has ended early, if it has. */
export function* earlyEndOf(work: Work<unknown>): Work<EarlyEnd | undefined> {
  try {
    yield* work;
    return undefined;
  } catch (error) {
    if (error instanceof EarlyEnd) return error;
    throw error;
  }
}

/** An older release lacks the method. */
export const unknownMethod = /unknown method|not implemented/i;

/** Strings have one character for each byte. */
export const [bytesOf, textOf] = [bytesOfText, textOfBytes];

/** The keys that begin with the prefix, whose last byte is not 0xff. */
export const prefixRange = (prefix: string) => ({
  key: bytesOf(prefix),
  rangeEnd: bytesOf(prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)),
});
export const allKeys = { key: bytesOf("\0"), rangeEnd: bytesOf("\0") };

/** A key-value that can be compared and printed. */
export const plainOf = ({ key, value, createRevision, modRevision, version, lease }: KeyValue) => ({
  key: textOf(key),
  createRevision,
  modRevision,
  version,
  lease,
  value: textOf(value),
});
export type PlainKeyValue = ReturnType<typeof plainOf>;

export const revisionOf = ({ header }: { readonly header?: ResponseHeader | undefined }): bigint =>
  header?.revision ?? 0n;

/** Returns the current revision. From then on, the member has applied every acknowledged write. */
export function* catchUp(member: MemberApi): Work<bigint> {
  return revisionOf(yield* member.call(KV.method.range, { key: bytesOf("\0"), countOnly: true }));
}
