/*
 * A story is one short sequence of calls of an exercise, with names that nothing else uses. All its earlier calls were
 * acknowledged, so it knows exactly what each member must answer. If a call fails, the story ends.
 */
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { MemberConfig, Random } from "../../../core/index.ts";
import { KV, type ResponseHeader } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { KeyValue } from "../../../core/wire/gen/mvccpb/kv_pb.ts";
import { anyMagnitude, someOf, withProbability } from "../../../scenarios/random-values.ts";
import type { CallOptions, MemberApi, Method } from "./member-api.ts";
import { CallFailed, EarlyEnd, Mismatch, Unsettled } from "./outcomes.ts";

/** Verifies at one member what a finished story has left. It must hold for the rest of the run. */
export type Fact = (member: MemberApi) => Promise<void>;

/** The cluster and the phase, as one story sees them. */
export interface Stage {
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
  /** Longest pause after a write; 0: none. */
  readonly pauseMs: number;
  /** Ends the phase. */
  readonly signal: AbortSignal;
  /** May start a background task at a member, such as a defragmentation. */
  readonly disturb: () => void;
  readonly keep: (fact: Fact) => void;
}

export type Exercise = (story: Story) => Promise<void>;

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

  /** Calls any member. A background task may begin just before or just after the write. */
  async write<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    init: MessageInitShape<In>,
    options: CallOptions = {},
  ): Promise<MessageShape<Out>> {
    const { signal, disturb } = this.stage;
    if (this.chance(5)) disturb();
    const response = await this.anyMember().call(method, init, { signal, ...options });
    await this.afterWrite();
    return response;
  }

  async afterWrite(): Promise<void> {
    const { disturb, pauseMs } = this.stage;
    if (this.chance(15)) disturb();
    if (pauseMs > 0) await this.pause(this.random.below(pauseMs));
  }

  /** Repeats work without an effect at other members until it succeeds, so that a story outlasts a fault. */
  async read<Result>(work: (member: MemberApi) => Promise<Result>): Promise<Result> {
    const untilMs = performance.now() + (this.stage.isCalm ? settleMs : 0);
    for (let attempt = 1; ; attempt++) {
      try {
        return await work(this.anyMember());
      } catch (error) {
        if (!(error instanceof CallFailed) || (attempt >= readAttemptsMax && performance.now() > untilMs)) throw error;
        await this.pause(100 * attempt);
      }
    }
  }

  /** Verifies the fact now, and lets the run verify it again later. */
  async keep(fact: Fact): Promise<void> {
    this.stage.keep(fact);
    await this.read(fact);
  }

  /** Repeats the work for some seconds until it finds no mismatch. @throws Unsettled */
  async eventually<Result>(work: () => Promise<Result>, withinMs = settleMs): Promise<Result> {
    const untilMs = performance.now() + withinMs;
    for (let attempt = 1; ; attempt++, await this.pause(50)) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof EarlyEnd)) throw error;
        // One call that waits for its time limit must not use up all attempts.
        if (attempt >= 3 && performance.now() > untilMs)
          throw new Unsettled(error.rule, `${error.message} (for ${withinMs} ms)`, error.call);
      }
    }
  }

  /** @throws Unsettled when the phase is over */
  async pause(ms: number): Promise<void> {
    const hasWaited = await delay(ms, true, { signal: this.stage.signal }).catch(() => false);
    if (!hasWaited) throw new Unsettled("interrupted", "the phase is over");
  }
}

const shownMax = 300;
const shown = (value: unknown): string =>
  (JSON.stringify(value, (_name, each) => (typeof each === "bigint" ? String(each) : each)) ?? "nothing").slice(
    0,
    shownMax,
  );

/** @throws Mismatch, which names the first difference of two lists */
export function expectEqual(rule: string, what: string, actual: unknown, expected: unknown): void {
  if (isDeepStrictEqual(actual, expected)) return;
  if (!Array.isArray(actual) || !Array.isArray(expected)) {
    throw new Mismatch(rule, `${what}: got ${shown(actual)}, expected ${shown(expected)}`);
  }
  const found = expected.findIndex((item, position) => !isDeepStrictEqual(item, actual[position]));
  const position = found < 0 ? expected.length : found;
  const sizes = `${actual.length} items, expected ${expected.length}`;
  expectEqual(rule, `${what} (${sizes}), item ${position + 1}`, actual[position], expected[position]);
}

/** @throws Mismatch if the call succeeds; CallFailed if it fails for another reason */
export async function expectRefusal(rule: string, what: string, call: Promise<unknown>, reason: RegExp): Promise<void> {
  if (
    (await unless(
      reason,
      call.then(() => true),
    )) === true
  ) {
    throw new Mismatch(rule, `${what} succeeded; expected the refusal "${reason.source.split("|")[0]}"`, what);
  }
}

/** Returns undefined if the member refuses the call for this reason. */
export async function unless<Result>(reason: RegExp, call: Promise<Result>): Promise<Result | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof CallFailed && reason.test(error.reason)) return undefined;
    throw error;
  }
}

/** An older release lacks the method. */
export const unknownMethod = /unknown method|not implemented/i;

/** Strings have one character for each byte. */
export const bytesOf = (text: string): Uint8Array => Buffer.from(text, "latin1");
export const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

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
export const catchUp = async (member: MemberApi): Promise<bigint> =>
  revisionOf(await member.call(KV.method.range, { key: bytesOf("\0"), countOnly: true }));
