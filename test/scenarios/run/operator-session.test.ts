/*
 * What the operator of both worlds does with answers, refusals and silence.
 */
import { describe, expect, test } from "vitest";
import { type MemberId, type MemberRecord, memberIdOf, type Request, refusals } from "../../../core/index.ts";
import type { MembershipFault } from "../../../scenarios/run/session/operator.ts";
import { memberChangeOf, type OperatorOutput, OperatorSession } from "../../../scenarios/run/session/operator.ts";
import { operatorEveryMs } from "../../../scenarios/run/session/operator-call.ts";

const names = ["n1", "n2", "n3", "n4"];
const urlOf = (name: string): string => `http://${name}:2380`;
const recordOf = (name: string, isLearner = false): MemberRecord => ({
  memberId: memberIdOf(BigInt(names.indexOf(name) + 1)),
  name,
  peerUrls: [urlOf(name)],
  clientUrls: [],
  isLearner,
});
const list = (...members: MemberRecord[]) =>
  ({ type: "reply", reply: { ok: true, header, answer: { type: "memberList", members } } }) as const;
const header = { clusterId: 1n, memberId: memberIdOf(1n), revision: 1, raftTerm: 1 } as never;
const refused = { type: "status", text: refusals.memberExists.text } as const;

class Play {
  readonly session: OperatorSession;
  nowMs = 0;

  constructor(fault: MembershipFault, formerIds?: ReadonlySet<MemberId>) {
    const change = memberChangeOf(fault, (target) => target);
    if (change === undefined) throw new Error("the fault names no member");
    this.session = new OperatorSession({
      change,
      members: names.map((name) => ({ name, peerUrl: urlOf(name) })),
      canAnswer: (member) => member < 3,
      ...(formerIds === undefined ? {} : { formerIds }),
    });
  }

  /** The outputs of the next wake that has any. */
  next(): readonly OperatorOutput[] {
    for (let wakes = 0; wakes < 1_000; wakes++) {
      const outputs = this.session.wake(this.nowMs);
      this.nowMs += operatorEveryMs;
      if (outputs.length > 0) return outputs;
    }
    throw new Error("the session stands still");
  }

  /** The next request, answered with that. */
  answer(result: Parameters<OperatorSession["answered"]>[1]): Request {
    const call = this.next().find((output) => output.type === "call");
    if (call?.type !== "call") throw new Error("the session sent no request");
    this.session.answered(call.callId, result);
    return call.request;
  }
}

const add = { fault: "addMember", target: "n4", learner: false } as const;
const joint = {
  fault: "changeMembers",
  add: ["n4"],
  addLearners: [],
  remove: ["n1"],
  promote: [],
  demote: [],
} as const;

describe("the operator", () => {
  test("does not take the refusal 'member already exists' as proof that the change was made", () => {
    const play = new Play(add);
    expect(play.answer(refused).type).toBe("memberAdd");
    expect(play.answer(list(recordOf("n1")))).toMatchObject({ type: "memberList" });
    expect(play.answer(refused).type).toBe("memberAdd");
    expect(play.answer(list(recordOf("n1"), recordOf("n4"))).type).toBe("memberList");
    expect(play.next()).toMatchObject([{ type: "finished", problem: false, detail: "carried out after 2 tries" }]);
  });

  test("finds a change that took effect although no answer came", () => {
    const play = new Play(add);
    expect(play.next()).toMatchObject([{ type: "call", request: { type: "memberAdd" } }]);
    const outputs = play.next();
    expect(outputs).toMatchObject([{ type: "abandon" }, { type: "call", request: { type: "memberList" } }]);
    const call = outputs[1];
    if (call?.type === "call") play.session.answered(call.callId, list(recordOf("n4")));
    expect(play.next()).toMatchObject([{ type: "finished", problem: false }]);
  });

  test("reads the ids of existing members from the member list before its first request", () => {
    const play = new Play(joint);
    expect(play.answer(list(recordOf("n1"), recordOf("n2"))).type).toBe("memberList");
    expect(play.answer(refused)).toMatchObject({ type: "memberReconfigure", remove: [memberIdOf(1n)] });
  });

  test("does not mistake a removed member for the new one at the same address", () => {
    const play = new Play(add, new Set([memberIdOf(4n)]));
    play.answer(refused);
    play.answer(list(recordOf("n4")));
    expect(play.answer(refused).type).toBe("memberAdd");
  });

  test("asks another member after a refusal, and gives up after a bounded time", () => {
    const play = new Play({ fault: "transferLeader", target: "n2" });
    play.answer(list(recordOf("n2")));
    const asked = new Set<number>();
    let last: OperatorOutput | undefined;
    while (last?.type !== "finished") {
      [last] = play.next();
      if (last?.type !== "call") continue;
      asked.add(last.member);
      play.session.answered(last.callId, { type: "status", text: refusals.notLeader.text });
    }
    expect([...asked].sort()).toEqual([0, 1, 2]);
    expect(last).toMatchObject({ problem: true, detail: expect.stringContaining(refusals.notLeader.text) });
    expect(play.nowMs).toBeLessThan(10_000);
  });
});
