/*
 * The check of administrators during a snapshot.
 */
import { expect, test, vi } from "vitest";
import { AdminAuthorization } from "../../../chaos/member/calls/admin-authorization.ts";
import { type CallStatus, type StreamAnswers, statusOf } from "../../../chaos/member/calls/call-bridge.ts";

test("a snapshot outlasts its token, but ends with the change that takes its caller's right", () => {
  const service: { to?: StreamAnswers } = {};
  const stream = { message() {}, halfClosed() {}, gone: vi.fn() };
  const open = (_path: string, _options: unknown, to: StreamAnswers) => {
    service.to = to;
    return stream;
  };
  const rights: { version: number; refusal?: CallStatus } = { version: 1 };
  const guard = new AdminAuthorization(
    { unary: vi.fn(), open },
    () => rights.refusal,
    () => rights.version,
  );
  const client = { send: vi.fn(), end: vi.fn() };
  guard.open("/etcdserverpb.Maintenance/Snapshot", { requireLeader: false }, client);
  const send = (part: number): void => service.to?.send(Uint8Array.of(part), () => {});
  rights.version += 1;
  send(1);
  rights.refusal = statusOf("invalidAuthToken");
  send(2);
  rights.version += 1;
  send(3);
  send(4);
  expect(client.send.mock.calls.map(([bytes]) => bytes[0])).toEqual([1, 2]);
  expect(client.end.mock.calls).toEqual([[rights.refusal]]);
  expect(stream.gone).toHaveBeenCalledOnce();
});
