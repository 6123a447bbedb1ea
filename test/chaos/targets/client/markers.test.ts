/*
 * The reads with which a program keeps a part of its work free of faults.
 */
import { expect, test } from "vitest";
import { unaryCalls } from "../../../../core/wire/calls.ts";
import { requestOf } from "../../../../scenarios/run/session/convert.ts";
import { withMarkers } from "../../../../scenarios/targets/client/calls/markers.ts";
import { type CallListener, okStatus, type Transport } from "../../../../scenarios/targets/client/calls/transport.ts";

/** Sends one read, and notes all that follows from it. */
function read(key: string) {
  const seen: string[] = [];
  const later: { heal?: () => void; listener?: CallListener } = {};
  const members: Transport = (_head, listener) => {
    seen.push("open");
    later.listener = listener;
    return { send: () => seen.push("send"), halfClose: () => seen.push("close"), cancel: () => seen.push("cancel") };
  };
  const transport = withMarkers(members, {
    onCall: () => seen.push("call"),
    onHeal: (done) => Object.assign(later, { heal: done }),
    onFaults: () => seen.push("faults"),
  });
  const head = { member: 0, path: unaryCalls.range.path, requireLeader: false, token: undefined };
  const call = transport(head, { message: () => undefined, end: () => seen.push("answer") });
  const request = requestOf({ op: "range", key });
  call.send(unaryCalls[request.type].encodeRequest(request));
  call.halfClose();
  return { seen, later, call };
}

test("any other read counts as a call before it reaches a member", () => {
  expect(read("faultline/healthy").seen).toEqual(["call", "open", "send", "close"]);
});

test("the marker for a healing waits for it, and is dropped if its client gives up", () => {
  const [patient, impatient] = [read("faultline/heal"), read("faultline/heal")];
  expect(patient.seen).toEqual([]);
  impatient.call.cancel("too late");
  for (const { later } of [patient, impatient]) later.heal?.();
  expect([patient.seen, impatient.seen]).toEqual([["open", "send", "close"], []]);
});

test("the faults go on only after the answer to their marker", () => {
  const { seen, later } = read("faultline/faults");
  later.listener?.end(okStatus);
  expect(seen).toEqual(["open", "send", "close", "answer", "faults"]);
});
