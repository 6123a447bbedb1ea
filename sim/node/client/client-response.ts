/*
 * A response of `fetch` whose body has arrived. Most clients read only its status and its text, so it makes its headers
 * and the stream of its body only if they are used.
 */

import type { ResponseHead } from "../internals/exchange.ts";

interface Arrived {
  readonly url: string;
  readonly head: ResponseHead;
  readonly bytes: Buffer;
  /** Its abort ends a body that has not been read. */
  readonly signal: AbortSignal | null;
  /** Returns the same response of Node's `fetch`, after that abort. Releases of Node differ in its error. */
  aborted(): Promise<Response>;
}

const decoder = new TextDecoder();

/** It inherits from `Response` only at its first use, because the first use of that global loads all of `fetch`. */
export class WholeResponse implements Response {
  readonly #arrived: Arrived;
  #headers: Headers | undefined;
  /** Has the body, from the first use of more than its text on. */
  #streamed: Response | undefined;
  #isRead = false;

  constructor(arrived: Arrived, streamed?: Response) {
    if (!(this instanceof Response)) WholeResponse.#inherit();
    this.#arrived = arrived;
    this.#streamed = streamed;
  }

  static {
    Reflect.deleteProperty(WholeResponse.prototype, "constructor");
  }

  /** Each member that this class lacks, such as `textStream`, goes to the streamed response. */
  static #inherit(): void {
    const { prototype } = WholeResponse;
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(Response.prototype))) {
      if (name === "constructor" || Object.hasOwn(prototype, name)) continue;
      const { get, value } = member;
      function forward(this: WholeResponse, ...given: unknown[]): unknown {
        return Reflect.apply(get ?? value, this.#withStream(), given);
      }
      if (get !== undefined) Object.defineProperty(prototype, name, { ...member, get: forward });
      else if (typeof value === "function") Object.defineProperty(prototype, name, { ...member, value: forward });
    }
    Object.setPrototypeOf(prototype, Response.prototype);
  }

  get type(): "basic" {
    return "basic";
  }

  get url(): string {
    return this.#arrived.url;
  }

  get redirected(): boolean {
    return false;
  }

  get status(): number {
    return this.#arrived.head.status;
  }

  get ok(): boolean {
    return this.status < 300;
  }

  get statusText(): string {
    return this.#arrived.head.statusText;
  }

  get headers(): Headers {
    this.#headers ??= headersOf(this.#arrived.head);
    return this.#headers;
  }

  get body(): Response["body"] {
    return this.#withStream().body;
  }

  get bodyUsed(): boolean {
    return this.#streamed?.bodyUsed ?? this.#isRead;
  }

  async text(): Promise<string> {
    return this.#takeText() ?? this.#read((it) => it.text());
  }

  async json(): Promise<unknown> {
    const text = this.#takeText();
    return text === undefined ? this.#read((it) => it.json()) : JSON.parse(text);
  }

  arrayBuffer(): Promise<ArrayBuffer> {
    return this.#read((it) => it.arrayBuffer());
  }

  async bytes(): Promise<Uint8Array<ArrayBuffer>> {
    return new Uint8Array(await this.arrayBuffer());
  }

  blob(): ReturnType<Response["blob"]> {
    return this.#read((it) => it.blob());
  }

  formData(): ReturnType<Response["formData"]> {
    return this.#read((it) => it.formData());
  }

  textStream(): ReturnType<Response["textStream"]> {
    return this.#withStream().textStream();
  }

  clone(): Response {
    return new WholeResponse(this.#arrived, this.#withStream().clone());
  }

  /** Returns undefined if the stream must decide. */
  #takeText(): string | undefined {
    if (this.#streamed !== undefined || this.#isRead || this.#arrived.signal?.aborted) return undefined;
    this.#isRead = true;
    return decoder.decode(this.#arrived.bytes);
  }

  async #read<Result>(read: (streamed: Response) => Promise<Result>): Promise<Result> {
    const { signal, aborted } = this.#arrived;
    if (this.#streamed === undefined && !this.#isRead && signal?.aborted) {
      // A second read meanwhile must not take the exchange over again.
      this.#withStream();
      this.#streamed = await aborted();
    }
    return read(this.#withStream());
  }

  #withStream(): Response {
    if (this.#streamed !== undefined) return this.#streamed;
    const { bytes, signal } = this.#arrived;
    const stream = new ReadableStream({
      type: "bytes",
      pull: (controller) => {
        if (!this.#isRead) signal?.throwIfAborted();
        if (bytes.length > 0) controller.enqueue(new Uint8Array(bytes));
        controller.close();
        controller.byobRequest?.respond(0);
      },
    });
    this.#streamed = new Response(stream, { headers: this.headers });
    // Node then refuses a second read in its own words.
    if (this.#isRead) void this.#streamed.arrayBuffer();
    return this.#streamed;
  }
}

function refuseChange(): never {
  throw new TypeError("immutable");
}

function headersOf({ rawHeaders }: ResponseHead): Headers {
  const headers = new Headers();
  const textAt = (at: number): string => rawHeaders[at]?.toString("latin1") ?? "";
  for (let at = 0; at < rawHeaders.length; at += 2) headers.append(textAt(at).toLowerCase(), textAt(at + 1));
  const refusal = { value: refuseChange };
  return Object.defineProperties(headers, { append: refusal, set: refusal, delete: refusal });
}
