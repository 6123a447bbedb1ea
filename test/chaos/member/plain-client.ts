/*
 * A client for tests of a member as a process.
 */
import { Client, credentials, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import { type Answer, type Header, noLease, type Request } from "../../../core/index.ts";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { waitMsMax, waitUntil } from "../../kit/wait-until.ts";

const text = (value: string): Uint8Array => new Uint8Array(Buffer.from(value));

/** A client of one member that never retries. */
export class PlainClient {
  readonly #client: Client;
  constructor(port: number) {
    this.#client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), {
      "grpc.initial_reconnect_backoff_ms": 50,
      "grpc.max_reconnect_backoff_ms": 100,
    });
  }
  call(request: Request, metadata: { [name: string]: string } = {}): Promise<{ header: Header; answer: Answer }> {
    const call = unaryCalls[request.type];
    const headers = new Metadata({ waitForReady: metadata["wait"] !== "no" });
    for (const [name, value] of Object.entries(metadata)) if (name !== "wait") headers.set(name, value);
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        call.path,
        (sent: Request) => Buffer.from(call.encodeRequest(sent)),
        (bytes: Buffer) => call.decodeAnswer(new Uint8Array(bytes)),
        request,
        headers,
        { deadline: Date.now() + waitMsMax },
        (error: ServiceError | null, answer) => {
          if (error !== null) reject(error);
          else if (answer === undefined) reject(new Error("no answer"));
          else resolve(answer);
        },
      );
    });
  }
  async put(key: string, value: string, metadata: { [name: string]: string } = {}): Promise<void> {
    await this.call(
      {
        type: "put",
        key: text(key),
        value: text(value),
        lease: noLease,
        prevKv: false,
        ignoreValue: false,
        ignoreLease: false,
      },
      metadata,
    );
  }
  /** Repeats a put until it is acknowledged: a write sent to a killed leader is lost without an answer. */
  async putSurely(key: string, value: string): Promise<void> {
    const isLost = (error: ServiceError) => (error.code === status.UNAVAILABLE ? false : Promise.reject(error));
    await waitUntil(() => this.put(key, value).then(() => true, isLost), `the put of ${key}`);
  }
  async get(key: string, serializable = false): Promise<string | undefined> {
    const { answer } = await this.call(rangeOf(key, serializable));
    const [found] = answer.type === "range" ? answer.keyValues : [];
    return found === undefined ? undefined : Buffer.from(found.value).toString();
  }
  close(): void {
    this.#client.close();
  }
}

export const rangeOf = (key: string, serializable: boolean): Request => ({
  type: "range",
  key: text(key),
  rangeEnd: undefined,
  limit: 0,
  revision: 0,
  sortOrder: "none",
  sortTarget: "key",
  serializable,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
});
