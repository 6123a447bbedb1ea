/*
 * Counts calls by method and status for metrics. It only updates numbers; the text is created for each scrape.
 */
import { isUtf8 } from "node:buffer";
import { rpcCodeNumbers } from "../../../core/index.ts";
import type { CallOptions, CallStatus, OpenStream, StreamAnswers, UnaryAnswer } from "../calls/call-bridge.ts";
import type { CallTarget } from "../calls/call-router.ts";
import { type Method, serviceDefinitions } from "../calls/service-definitions.ts";

export type CallKind = "unary" | "server_stream" | "client_stream" | "bidi_stream";
const kindNames = {
  unary: "unary",
  server_streaming: "server_stream",
  client_streaming: "client_stream",
  bidi_streaming: "bidi_stream",
} as const satisfies { readonly [Kind in Method["kind"]]: CallKind };

export interface CallCounts {
  readonly kind: CallKind;
  started: number;
  received: number;
  sent: number;
  /** Number of calls by gRPC code. */
  readonly handled: Map<number, number>;
}

/** A call that has ended. */
export interface HandledCall {
  readonly path: string;
  readonly kind: CallKind;
  /** gRPC code; 0 is OK. */
  readonly code: number;
  /** Message of the status; empty for OK. */
  readonly text: string;
  readonly seconds: number;
  readonly bytesReceived: number;
  readonly bytesSent: number;
}

export class CallMeter implements CallTarget {
  readonly #target: CallTarget;
  readonly #counts: ReadonlyMap<string, CallCounts>;
  /** Started calls by type and API version of the client. */
  readonly requests = { unary: new Map<string, number>(), stream: new Map<string, number>() };
  /** Streams that ended because a message could not be read or written. */
  readonly streamFailures = { watch: { receive: 0, send: 0 }, "lease-keepalive": { receive: 0, send: 0 } };
  bytesReceived = 0;
  bytesSent = 0;

  readonly #onHandled: (call: HandledCall) => void;

  constructor(target: CallTarget, onHandled: (call: HandledCall) => void = () => {}) {
    this.#target = target;
    this.#onHandled = onHandled;
    this.#counts = new Map(
      [...serviceDefinitions.values()]
        .flat()
        .map(({ path, kind }) => [
          path,
          { kind: kindNames[kind], started: 0, received: 0, sent: 0, handled: new Map() },
        ]),
    );
  }

  /** Counts by path. */
  get counts(): ReadonlyMap<string, CallCounts> {
    return this.#counts;
  }

  unary(path: string, bytes: Uint8Array, options: CallOptions, to: UnaryAnswer): () => void {
    if (!this.#noteRequest("unary", options)) {
      to.fail(invalidVersion);
      return () => {};
    }
    const counts = this.#counts.get(path);
    if (counts === undefined) return this.#target.unary(path, bytes, options, to);
    counts.started++;
    counts.received++;
    this.bytesReceived += bytes.length;
    let open = true;
    const startedMs = performance.now();
    const end = (code: number, text: string, bytesSent: number): void => {
      open = false;
      handled(counts, code);
      const seconds = (performance.now() - startedMs) / 1_000;
      this.#onHandled({ path, kind: counts.kind, code, text, seconds, bytesReceived: bytes.length, bytesSent });
    };
    const giveUp = this.#target.unary(path, bytes, options, {
      answer: (answer, unsent) => {
        counts.sent++;
        this.bytesSent += answer.length;
        end(ok, "", answer.length);
        to.answer(answer, unsent);
      },
      fail: (status) => {
        end(status.code, status.text, 0);
        to.fail(status);
      },
    });
    return () => {
      if (open) end(cancelled, canceledText, 0);
      giveUp();
    };
  }

  open(path: string, options: CallOptions, to: StreamAnswers): OpenStream | undefined {
    if (!this.#noteRequest("stream", options)) {
      to.end(invalidVersion);
      return undefined;
    }
    const counts = this.#counts.get(path);
    if (counts === undefined) return this.#target.open(path, options, to);
    counts.started++;
    let open = true;
    const startedMs = performance.now();
    const bytesOf = { received: 0, sent: 0 };
    const end = (code: number, text: string): void => {
      if (!open) return;
      open = false;
      handled(counts, code);
      if (code === rpcCodeNumbers.INTERNAL) this.#noteBrokenStream(path);
      const seconds = (performance.now() - startedMs) / 1_000;
      const { received: bytesReceived, sent: bytesSent } = bytesOf;
      this.#onHandled({ path, kind: counts.kind, code, text, seconds, bytesReceived, bytesSent });
    };
    const stream = this.#target.open(path, options, {
      send: (bytes, taken) => {
        counts.sent++;
        this.bytesSent += bytes.length;
        bytesOf.sent += bytes.length;
        to.send(bytes, taken);
      },
      end(status) {
        end(status?.code ?? ok, status?.text ?? "");
        to.end(status);
      },
    });
    if (stream === undefined) return undefined;
    return {
      message: (bytes) => {
        counts.received++;
        this.bytesReceived += bytes.length;
        bytesOf.received += bytes.length;
        stream.message(bytes);
      },
      halfClosed: () => stream.halfClosed(),
      gone() {
        end(cancelled, canceledText);
        stream.gone();
      },
    };
  }

  /** Counts a stream that ended because of an invalid message. */
  #noteBrokenStream(path: string): void {
    if (path === "/etcdserverpb.Watch/Watch") this.streamFailures.watch.receive += 1;
    else if (path === "/etcdserverpb.Lease/LeaseKeepAlive") this.streamFailures["lease-keepalive"].receive += 1;
  }

  /** @returns false if the version is not valid UTF-8 */
  #noteRequest(form: "unary" | "stream", { clientApiVersion = "unknown" }: CallOptions): boolean {
    const requests = this.requests[form];
    const known = requests.get(clientApiVersion);
    if (known !== undefined) requests.set(clientApiVersion, known + 1);
    else if (!isText(clientApiVersion)) return false;
    else if (requests.size < versionsMax) requests.set(clientApiVersion, 1);
    return true;
  }
}

/** Maximum number of counted versions. Clients can send any text. */
const versionsMax = 64;

const invalidVersion: CallStatus = {
  code: rpcCodeNumbers.INVALID_ARGUMENT,
  text: "etcdserver: invalid client api version",
};

/** Header strings contain one character for each byte. The bytes must be UTF-8. */
const isText = (header: string): boolean => isUtf8(Buffer.from(header, "latin1"));

const ok = 0;
const cancelled = 1;
const canceledText = "context canceled";

function handled(counts: CallCounts, code: number): void {
  counts.handled.set(code, (counts.handled.get(code) ?? 0) + 1);
}
