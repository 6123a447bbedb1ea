/*
 * The calls that Faultline makes in the run of a program: it creates users, compacts, asks for leases, and waits for a
 * healed cluster. The history has their results.
 */
import { leaseIdOf, type Request, refusals } from "../../../core/index.ts";
import { unaryCalls } from "../../../core/wire/calls.ts";
import type { Later } from "../../later.ts";
import { faultsWith } from "../../plan/faults/faults.ts";
import { listAlarms } from "../../run/session/alarm-disarmer.ts";
import { requestOf } from "../../run/session/convert.ts";
import type { Transport } from "./calls/transport.ts";
import type { MadeFault } from "./fault-driver.ts";

/** The revision in the reply, or the reason why there is none. */
type Result = { readonly revision: number; readonly hasAlarm: boolean } | { readonly error: string };

const callTimeoutMs = 2_000;
/** Real members hash passwords slowly. */
const setupTimeoutMs = 30_000;
const retryMs = 100;
/** A member notices free space late, and raises its alarm again until then. */
const quietLooksMin = 15;
/** An alarm that outlasts the disarming has another cause, such as the program's own data. */
const looksMax = 120;
/** These faults can leave a member without space, so that it raises an alarm. */
const alarmFaults: readonly string[] = faultsWith(({ kind }) => kind === "fullDisk" || kind === "failedWrite");
/** The only key that Faultline reads or writes. */
export const operatorKey = "faultline/revision";
const read = requestOf({ op: "range", key: operatorKey, countOnly: true });
/** A real member with authentication refuses a read without a user, but only after it has reached a quorum. */
const servingErrors = [refusals.userEmpty.text, refusals.notSupportedForLearner.text];

export class Operator {
  readonly #transport: Transport;
  readonly #members: readonly number[];
  readonly #later: Later;

  constructor(transport: Transport, members: readonly string[], later: Later) {
    this.#transport = transport;
    this.#members = [...members.keys()];
    this.#later = later;
  }

  /** Sends the requests one after the other, before the first fault. It stops at the first one that fails. */
  sendAll([request, ...rest]: readonly Request[], done: (problem?: string) => void): void {
    const next = (result: Result): void =>
      "error" in result ? done(`the request ${request?.type} failed: ${result.error}`) : this.sendAll(rest, done);
    if (request === undefined) done();
    else this.#call(0, request, next, setupTimeoutMs);
  }

  /** Compacts at the current revision, through the first member that knows it. */
  compact(): void {
    let isDone = false;
    for (const member of this.#members) {
      this.#call(member, read, (result) => {
        if (isDone || "error" in result) return;
        isDone = true;
        this.#call(member, { type: "compact", revision: result.revision, physical: false });
      });
    }
  }

  /** Adds two revisions, and leaves no key behind. */
  advanceRevision(done: (isDone: boolean) => void): void {
    const [put, remove] = [
      requestOf({ op: "put", key: operatorKey, value: "" }),
      requestOf({ op: "deleteRange", key: operatorKey }),
    ];
    this.#call(0, put, (result) =>
      "error" in result ? done(false) : this.#call(0, remove, (last) => done(!("error" in last))),
    );
  }

  /** Asks each member whether the lease exists. */
  askForLease(lease: string): void {
    const request = { type: "leaseTimeToLive", leaseId: leaseIdOf(BigInt(lease)), keys: false } as const;
    for (const member of this.#members) this.#call(member, request);
  }

  /**
   * Calls `done` when the members answer linearizable reads. After a full disk they do so while an alarm still refuses all
   * writes, so it then also waits for the end of the alarms.
   *
   * @param made the faults so far
   */
  untilServing(isExpected: (member: number) => boolean, made: readonly MadeFault[], done: () => void): void {
    const mayHaveAlarm = made.some(({ fault }) => alarmFaults.includes(fault.fault));
    const asked = mayHaveAlarm ? this.#members.find((each) => isExpected(each)) : undefined;
    const askFrom = (first: number): void => {
      const member = this.#members.slice(first).find((each) => isExpected(each));
      const next = (asked: number, result: Result): void =>
        "error" in result && !servingErrors.includes(result.error)
          ? this.#later(retryMs, () => askFrom(asked))
          : askFrom(asked + 1);
      if (member !== undefined) this.#call(member, read, (result) => next(member, result));
      else if (asked !== undefined) this.#untilDisarmed(asked, done);
      else done();
    };
    askFrom(0);
  }

  #untilDisarmed(member: number, done: () => void, { looks = 0, quietLooks = 0 } = {}): void {
    if (quietLooks === quietLooksMin || looks === looksMax) done();
    else
      this.#call(member, listAlarms, (result) => {
        const isQuiet = "error" in result ? servingErrors.includes(result.error) : !result.hasAlarm;
        const next = { looks: looks + 1, quietLooks: isQuiet ? quietLooks + 1 : 0 };
        this.#later(retryMs, () => this.#untilDisarmed(member, done, next));
      });
  }

  #call(member: number, request: Request, done?: (result: Result) => void, timeoutMs = callTimeoutMs): void {
    const method = unaryCalls[request.type];
    let result: Result | undefined;
    let isOver = false;
    const end = (error: string): void => {
      isOver = true;
      done?.(result ?? { error });
    };
    this.#later(timeoutMs, () => {
      if (isOver) return;
      const error = `no answer within ${timeoutMs} ms`;
      call.cancel(error);
      end(error);
    });
    const call = this.#transport(
      { member, path: method.path, requireLeader: true, token: undefined },
      {
        message(bytes, taken) {
          taken();
          const { header, answer } = method.decodeAnswer(bytes);
          result = { revision: header.revision, hasAlarm: answer.type === "alarm" && answer.alarms.length > 0 };
        },
        end: ({ text }) => end(text),
      },
    );
    call.send(method.encodeRequest(request));
    call.halfClose();
  }
}
