/*
 * The operator who disarms NOSPACE alarms, as a pure state machine that both worlds drive. For some seconds after a disk
 * has space again, it asks one member after the other for alarms. It has each member that raised one defragmented, then
 * disarms the alarm. It repeats this because a member notices the free space late and raises its alarm again until then.
 *
 * Driving it: as an OperatorSession.
 */
import { type AlarmRecord, type MemberId, memberIdOf, type Request } from "../../../core/index.ts";
import { type CallOutput, OperatorCall, type OperatorResult } from "./operator-call.ts";

export type AlarmOutput =
  | CallOutput
  /** Defragment that member, which raised an alarm: freed pages count against the quota until then. */
  | { readonly type: "defragment"; readonly memberId: MemberId };

const lookingMs = 10_000;
const answerMs = 1_000;

export class AlarmDisarmer {
  readonly #members: number;
  readonly #canAnswer: (member: number) => boolean;
  readonly #call = new OperatorCall(answerMs);
  #untilMs = Number.NEGATIVE_INFINITY;
  /** Alarms to disarm: the answer to the last question, in order. */
  #raised: readonly AlarmRecord[] = [];
  #looks = 0;
  /** The member that got the last question. It also gets the requests to disarm, which a learner would refuse. */
  #asked = 0;
  #isListing = false;

  /** @param options.members their number @param options.canAnswer whether the member at that position runs */
  constructor(options: { readonly members: number; readonly canAnswer: (member: number) => boolean }) {
    this.#members = options.members;
    this.#canAnswer = options.canAnswer;
  }

  begin(nowMs: number): void {
    this.#untilMs = nowMs + lookingMs;
  }

  /** Whether there is nothing to do until the next `begin`. */
  isIdle(nowMs: number): boolean {
    return nowMs > this.#untilMs && this.#raised.length === 0 && !this.#call.isPending;
  }

  wake(nowMs: number): readonly AlarmOutput[] {
    if (this.isIdle(nowMs)) return [];
    const outputs: AlarmOutput[] = [];
    const abandoned = this.#call.expire(nowMs);
    if (abandoned !== undefined) outputs.push(abandoned);
    const able = [...Array(this.#members).keys()].filter((position) => this.#canAnswer(position));
    if (this.#call.isPending || able.length === 0) return outputs;
    const [next, ...rest] = this.#raised;
    if (next !== undefined) {
      this.#raised = rest;
      const { memberId, alarm } = next;
      outputs.push({ type: "defragment", memberId });
      // If it fails, the next question finds the alarm again.
      const members = able.includes(this.#asked) ? [this.#asked] : able;
      outputs.push(this.#call.send({ type: "alarm", action: "deactivate", memberId, alarm }, members, nowMs));
      this.#isListing = false;
    } else if (nowMs <= this.#untilMs) {
      this.#asked = able[this.#looks % able.length] ?? 0;
      this.#looks += 1;
      outputs.push(this.#call.send(listAlarms, [this.#asked], nowMs));
      this.#isListing = true;
    }
    return outputs;
  }

  answered(callId: number, result: OperatorResult): void {
    const answer = this.#call.finish(callId, result);
    // The answer to a disarming names the disarmed alarm, which is not raised any more.
    if (answer === undefined || "problem" in answer || answer.type !== "alarm" || !this.#isListing) return;
    this.#raised = answer.alarms;
  }
}

export const listAlarms: Request = { type: "alarm", action: "get", memberId: memberIdOf(0n), alarm: "noSpace" };
