/*
 * A transport that records the calls of one client in the history, as the client sees them.
 */
import { type LeaseId, leaseIdOf, noLease, type Random, rpcCodeNumbers } from "../../../../core/index.ts";
import { callsByPath, streamCalls, type UnaryCall } from "../../../../core/wire/calls.ts";
import type { ProgramCluster } from "../program-cluster.ts";
import { CallHistory, type RecordedCall, type WatchStreamHistory } from "./call-history.ts";
import { operationOf, withoutFilteredKeys } from "./operation-of-request.ts";
import { droppedStatus, type Status, type Transport } from "./transport.ts";

/** Observes the messages of one call. */
interface Tap {
  /** Returns the bytes to send. */
  request(bytes: Uint8Array): Uint8Array;
  reply(bytes: Uint8Array): void;
  end(status: Status): void;
}

interface RecordingOptions {
  readonly cluster: ProgramCluster;
  readonly caller: string;
  /** For the ids of leases. */
  readonly random: Random;
}

/** Returns a transport that writes each call to the history and passes it on. */
export function recording(transport: Transport, { cluster, caller, random }: RecordingOptions): Transport {
  const history = new CallHistory(cluster, caller);
  return (head, listener) => {
    const method = callsByPath.get(head.path);
    if (method === undefined) return transport(head, listener);
    const member = cluster.members[head.member] ?? "";
    let tap: Tap;
    if (method.kind === "unary") tap = unaryTap(history, member, method, random);
    else tap = method.stream === "watch" ? watchTap(history.watchStream(member)) : keepAliveTap(history, member);
    const call = transport(head, {
      message(bytes, taken) {
        tap.reply(bytes);
        listener.message(bytes, taken);
      },
      end(status) {
        tap.end(status);
        listener.end(status);
      },
    });
    return {
      send: (bytes) => call.send(tap.request(bytes)),
      halfClose: call.halfClose,
      cancel(reason) {
        tap.end({ code: rpcCodeNumbers.CANCELLED, text: reason });
        call.cancel(reason);
      },
    };
  };
}

function unaryTap(history: CallHistory, member: string, method: UnaryCall, random: Random): Tap {
  let recorded: RecordedCall | undefined;
  return {
    request(bytes) {
      const sent = method.decodeRequest(bytes);
      // The history must contain the lease even if the reply is lost, so its id is chosen here and not by the member.
      const needsId = sent.type === "leaseGrant" && sent.leaseId === noLease;
      const request = needsId ? { ...sent, leaseId: randomLease(random) } : sent;
      const operation = operationOf(request);
      if (operation !== undefined) recorded = history.call(member, operation);
      return needsId ? method.encodeRequest(request) : bytes;
    },
    reply(bytes) {
      if (recorded === undefined) return;
      const { header, answer } = method.decodeAnswer(bytes);
      recorded.replied({ ok: true, header, answer: withoutFilteredKeys(recorded.operation, answer) });
    },
    end: (status) => recorded?.failed(status),
  };
}

const randomLease = (random: Random): LeaseId =>
  leaseIdOf((BigInt(random.nextUint32() & 0x7fff_ffff) << 32n) | BigInt((random.nextUint32() | 1) >>> 0));

/** The history records each keep-alive as a call. A member answers those of one lease in order. */
function keepAliveTap(history: CallHistory, member: string): Tap {
  const waiting: { readonly lease: LeaseId; readonly call: RecordedCall }[] = [];
  return {
    request(bytes) {
      const request = streamCalls.leaseKeepAlive.decodeRequest(bytes);
      if (request?.type !== "leaseKeepAlive") return bytes;
      const lease = request.leaseId;
      waiting.push({ lease, call: history.call(member, { op: "leaseKeepAlive", lease: `${lease}` }) });
      return bytes;
    },
    reply(bytes) {
      const reply = streamCalls.leaseKeepAlive.decodeReply(bytes);
      if (reply.type !== "leaseKeepAlive") return;
      const position = waiting.findIndex(({ lease }) => lease === reply.leaseId);
      if (position >= 0) waiting.splice(position, 1)[0]?.call.replied(reply);
    },
    end(status) {
      for (const { call } of waiting.splice(0)) call.failed(status);
    },
  };
}

function watchTap(stream: WatchStreamHistory): Tap {
  return {
    request(bytes) {
      const request = streamCalls.watch.decodeRequest(bytes);
      if (request !== undefined) stream.requested(request);
      return bytes;
    },
    reply(bytes) {
      const reply = streamCalls.watch.decodeReply(bytes);
      if (reply.type === "watch") stream.replied(reply);
    },
    // A proxy cancels the other calls of a connection that it has to break.
    end: ({ code, text }) => stream.ended(text, code === rpcCodeNumbers.CANCELLED && text !== droppedStatus.text),
  };
}
