/*
 * Reads from the bytes of a connection what a client has asked, and how far its answer has come. Each character of a text is
 * one byte. In an unknown protocol, each send is a request, and any bytes answer it.
 */

/** "refused": the service says that it cannot work now. "hidden": it may have said so, as inside TLS. */
export type Answer = "answered" | "refused" | "hidden";

/** The bytes that have followed a request. */
export interface Received {
  readonly head: string;
  readonly tail: string;
  readonly length: number;
}

/** How far an answer has come. */
export interface Progress {
  readonly answer: Answer;
  /** Absent if the protocol does not show the end. */
  readonly isWhole?: boolean;
  /** That of HTTP/1. */
  readonly status?: number;
}

/** The rules of one connection. */
export interface Protocol {
  /** Returns the part that a retry repeats, or undefined if these bytes need no answer. */
  requestIn(sent: string): string | undefined;
  /** Returns undefined if the answer has not begun. */
  answerIn(received: Received, request: string): Progress | undefined;
}

/** Takes the first bytes that a client sends. Returns undefined for an unknown protocol. */
export function protocolOf(sent: string): Protocol | undefined {
  if (sent.startsWith(http2Preface)) return http2;
  if (sent.startsWith("\x16\x03")) return tls;
  return /^[A-Z]+ \S+ HTTP\/1/.test(sent) ? http1 : undefined;
}

/** Names a request in a report. It leaves out the query of a URL and all later words, which can be secret. */
export function labelOf(request: string): string {
  const label = /^([A-Z]+ [^\s?]+)\S* HTTP\/1/.exec(request)?.[1] ?? /[a-z]{3,}/i.exec(request)?.[0] ?? "";
  return label.slice(0, 100);
}

/** Redis and PostgreSQL have fixed codes for what HTTP calls 503. Those of PostgreSQL are classes of SQLSTATE. */
const refusalCodes =
  /^-(?:LOADING|MISCONF|READONLY|NOREPLICAS|MASTERDOWN|CLUSTERDOWN|TRYAGAIN) |\0V(?:ERROR|FATAL|PANIC)\0C(?:08|53|57|58)/m;
/** The last message of a client of PostgreSQL, MySQL or Redis. */
const goodbyes = ["x\0\0\0\x04", "\x01\0\0\0\x01", "*1\r\n$4\r\nquit\r\n"];

/** Any protocol that {@link protocolOf} does not know. */
export const plain: Protocol = {
  requestIn: (sent) => (goodbyes.includes(sent.toLowerCase()) ? undefined : sent),
  answerIn: ({ head }) => ({ answer: refusalCodes.test(head) ? "refused" : "answered" }),
};

/** TLS 1.3 disguises its alert close_notify as a record with two bytes of data. */
const alertBytes = 24;

const tls: Protocol = {
  requestIn: (sent) => (sent.startsWith("\x15") || sent.length === alertBytes ? undefined : `${sent.length} `),
  answerIn: () => ({ answer: "hidden" }),
};

/** Source: RFC 9112 §6.3. */
const http1: Protocol = {
  requestIn: (sent) => sent,
  answerIn({ head, tail, length }, request) {
    const status = Number(/^HTTP\/1\.\d (?!10[023])(\d{3})/m.exec(head)?.[1]);
    // After an upgrade, the bytes are those of another protocol.
    if (!status) return head.startsWith("HTTP/") ? undefined : { answer: "answered" };
    const answer = status >= 500 ? "refused" : "answered";
    if (status === 101) return { answer, status };
    if (request.startsWith("HEAD ") || [204, 304].includes(status)) return { answer, status, isWhole: true };
    const header = /^(?:HTTP\S+ 10.*?\r\n\r\n)*.*?\n\r?\n/s.exec(head)?.[0] ?? head;
    if (/^transfer-encoding: *chunked/im.test(header))
      return { answer, status, isWhole: /\n0\r\n(?:.+\r\n)*\r\n$/.test(tail) };
    const size = /^content-length: *(\d+)/im.exec(header)?.[1];
    return size === undefined
      ? { answer, status }
      : { answer, status, isWhole: length >= header.length + Number(size) };
  },
};

const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const frameTypes = { data: 0, headers: 1, reset: 3 };
const [frameHeaderBytes, endOfStream] = [9, 1];

/** gRPC has its errors in a compressed header, and sends no data with them. So an answer without data counts as hidden. */
const http2: Protocol = {
  requestIn(sent) {
    const frames = framesIn(sent.replace(http2Preface, "")).filter(({ type }) => type <= frameTypes.headers);
    return frames.length === 0 ? undefined : frames.map((it) => (it.type === frameTypes.data ? it.body : "")).join("");
  },
  answerIn({ head }) {
    const frames = framesIn(head);
    const isWhole = frames.some(
      ({ type, flags }) => type === frameTypes.reset || (type <= frameTypes.headers && flags & endOfStream),
    );
    const hasData = frames.some(({ type }) => type === frameTypes.data);
    const headers = frames.find(({ type }) => type === frameTypes.headers)?.body;
    const answer = headers ? answerOfHeaders(headers) : "answered";
    return hasData || isWhole ? { answer: hasData || answer === "refused" ? answer : "hidden", isWhole } : undefined;
  },
};

/** The status comes first. It is hidden if it refers to an earlier answer. Source: RFC 7541 §6, and appendices A and B. */
function answerOfHeaders(block: string): Answer {
  const withoutTableSize = block.replace(/^(?:[ ->]|\?[\x80-\xff]*.)*/s, "");
  const [field = 0, length = 0, value = 0] = Array.from(withoutTableSize.slice(0, 3), (it) => it.charCodeAt(0));
  const [isIndexed, first, last] = [field >= 0x80, 8, 14];
  const index = field & (isIndexed ? 0x7f : field >= 0x40 ? 0x3f : 0x0f);
  if (index < first || index > last) return "hidden";
  const beginsWith5 = isIndexed ? index === last : length >= 0x80 ? value >> 2 === 0b011011 : value === 0x35;
  return beginsWith5 ? "refused" : "answered";
}

/** Source: RFC 9113 §4.1. */
function framesIn(text: string): { readonly type: number; readonly flags: number; readonly body: string }[] {
  const frames: ReturnType<typeof framesIn> = [];
  for (let at = 0; at + frameHeaderBytes <= text.length;) {
    const byte = (offset: number): number => text.charCodeAt(at + offset);
    const end = at + frameHeaderBytes + ((byte(0) << 16) | (byte(1) << 8) | byte(2));
    frames.push({ type: byte(3), flags: byte(4), body: text.slice(at + frameHeaderBytes, end) });
    at = end;
  }
  return frames;
}
