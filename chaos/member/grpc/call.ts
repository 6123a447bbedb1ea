/*
 * Serves one gRPC call on one HTTP/2 stream: a request and its response, or messages in both directions. An error
 * before the first response is sent as trailers only. Data that arrives after the end of the call is discarded.
 */
import { rpcCodeNumbers } from "../../../core/index.ts";
import { errorCodes } from "../../../core/wire/http2/frames.ts";
import { answerHead, refusalHead, trailersOf } from "../../../core/wire/http2/grpc-headers.ts";
import { framed, type MessageReader, prefixOf } from "../../../core/wire/http2/messages.ts";
import { type CallStatus, type OpenStream, statusOf } from "../calls/call-bridge.ts";
import type { CallTarget } from "../calls/call-router.ts";
import type { UnsentAnswers } from "../calls/unsent-answers.ts";
import type { CallHead } from "./metadata.ts";
import { messageReaderOf, pooled } from "./node-bytes.ts";
import { resourceLimits } from "./resource-quota.ts";
import type { Stream } from "./stream.ts";

export interface IncomingCall {
  readonly target: Pick<CallTarget, "unary" | "open">;
  readonly path: string;
  readonly head: CallHead;
  readonly stream: Stream;
  readonly messageBytesMax: number;
}

/** Smaller messages are copied behind their prefix: one frame costs less than two. */
const copiedBytesMax = 4_096;

/**
 * Larger responses are refused while the client does not read earlier ones. Refusing a smaller response would cost more
 * than keeping it.
 */
const keptBytesMax = 65_536;

/** Limit of Node's timers. A call with a later deadline has none. */
const timerMsMax = 2 ** 31 - 1;

/** Ends a call before a response was sent. */
export function refuse(stream: Stream, status: CallStatus | undefined): void {
  stream.respond(refusalHead(status), true);
}

/** Serves a call with one request and one response. The request is processed as soon as it is complete. */
export function serveUnary({ target, path, head, stream, messageBytesMax }: IncomingCall): void {
  let giveUp: (() => void) | undefined;
  let ended = false;
  const timer = startTimer(head.timeoutMs, () => fail(deadlineExceeded, true));
  const fail = (status: CallStatus, isOurs = false): void => {
    if (ended) return;
    ended = true;
    clearTimeout(timer);
    refuse(stream, status);
    if (isOurs) giveUp?.();
  };
  const answer = (bytes: Uint8Array, unsent?: UnsentAnswers): void => {
    if (ended) return;
    const isLarge = bytes.length > resourceLimits.largeResponseBytes && unsent !== undefined;
    if (bytes.length > keptBytesMax && (stream.holdsTooMuch || (isLarge && unsent.isFull()))) {
      fail(notKept);
      return;
    }
    ended = true;
    clearTimeout(timer);
    if (bytes.length <= keptBytesMax) stream.answer(answerHead, framed(bytes, pooled), trailersOf(undefined));
    else {
      // Copying hundreds of megabytes behind their prefix would block the process.
      stream.respond(answerHead, false);
      if (isLarge) stream.uncounted = bytes;
      stream.write(prefixOf(bytes), bytes);
      stream.end(trailersOf(undefined));
      if (stream.isOver) return;
      stream.held = unsent?.hold(bytes.length, () => stream.reset(errorCodes.enhanceYourCalm));
      stream.held?.noteProgress();
    }
  };
  const reader = messageReaderOf(messageBytesMax, head.encoding, (message) => {
    // Further messages of a unary call are ignored.
    if (ended || giveUp !== undefined) return;
    giveUp = noReply;
    giveUp = target.unary(path, message, head.options, { answer, fail });
  });
  stream.handler = {
    data(piece) {
      if (ended) return;
      const problem = reader.add(piece) ?? unfinishedProblem(stream, reader);
      if (problem !== undefined) fail(problem, true);
    },
    end() {
      if (giveUp === undefined) fail(cutOff);
    },
    gone() {
      if (ended) return;
      ended = true;
      clearTimeout(timer);
      giveUp?.();
    },
    drained() {},
  };
}

const noReply = (): void => {};

/**
 * Serves a stream until one side ends it.
 *
 * @param singleRequest the client sends one request and then closes its side
 */
export function serveStream(
  { target, path, head, stream, messageBytesMax }: IncomingCall,
  singleRequest: boolean,
): void {
  // Callbacks of responses that wait for the connection to drain.
  let waiting: (() => void)[] = [];
  let ended = false;
  let open: OpenStream | undefined;
  const end = (by: CallStatus | undefined): void => {
    if (ended) return;
    ended = true;
    clearTimeout(timer);
    if (stream.headersSent) stream.end(trailersOf(by));
    else refuse(stream, by);
  };
  const timer = startTimer(head.timeoutMs, () => {
    end(deadlineExceeded);
    open?.gone();
  });
  open = target.open(path, head.options, {
    send(bytes, taken) {
      if (ended || stream.isOver) return;
      if (!stream.headersSent) stream.respond(answerHead, false);
      const isTaken =
        bytes.length > copiedBytesMax ? stream.write(prefixOf(bytes), bytes) : stream.write(framed(bytes, pooled));
      if (isTaken) taken();
      else waiting.push(taken);
    },
    end,
  });
  const to = open;
  const reader = messageReaderOf(messageBytesMax, head.encoding, (message) => {
    to?.message(message);
    if (singleRequest) to?.halfClosed();
  });
  stream.handler = {
    data(piece) {
      if (ended) return;
      const problem = reader.add(piece) ?? unfinishedProblem(stream, reader);
      if (problem === undefined) return;
      end(problem);
      to?.gone();
    },
    end() {
      if (ended) return;
      if (!reader.isBetweenMessages) {
        end(cutOff);
        to?.gone();
      } else if (!singleRequest) to?.halfClosed();
    },
    gone() {
      ended = true;
      clearTimeout(timer);
      to?.gone();
    },
    drained() {
      const taken = waiting;
      waiting = [];
      for (const each of taken) each();
    },
  };
}

/** Counts the bytes of the incomplete message. Returns a status if the client keeps too many of them pending. */
function unfinishedProblem(stream: Stream, reader: MessageReader): CallStatus | undefined {
  if (stream.isOver) return undefined;
  stream.holdRequest(reader.heldBytes);
  return reader.heldBytes > 0 && stream.holdsTooMuch ? statusOf("tooManyRequests") : undefined;
}

function startTimer(timeoutMs: number | undefined, late: () => void): NodeJS.Timeout | undefined {
  return timeoutMs === undefined || timeoutMs > timerMsMax ? undefined : setTimeout(late, timeoutMs);
}

const deadlineExceeded: CallStatus = { code: rpcCodeNumbers.DEADLINE_EXCEEDED, text: "context deadline exceeded" };
/** The request may have been carried out. */
const notKept: CallStatus = {
  code: rpcCodeNumbers.RESOURCE_EXHAUSTED,
  text: "grpc: response dropped because the client does not read earlier responses",
};
const cutOff: CallStatus = {
  code: rpcCodeNumbers.INTERNAL,
  text: "grpc: the call ended in the middle of a message, or before its request",
};
