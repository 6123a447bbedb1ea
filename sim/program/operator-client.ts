/*
 * The calls that Faultline makes in the run of a program: it creates users, compacts, and waits for a healed cluster.
 */
import { type Request, refusals } from "../../core/index.ts";
import { unaryCalls } from "../../core/wire/calls.ts";
import type { Transport } from "../../scenarios/program/transport.ts";
import { requestOf } from "../../scenarios/session/convert.ts";

/** The revision in the reply, or the reason why there is none. */
type Result = { readonly revision: number } | { readonly error: string };

const callTimeoutMs = 2_000;
/** Real members hash passwords slowly. */
const setupTimeoutMs = 30_000;
const retryMs = 100;
const read = requestOf({ op: "range", key: "faultline/revision", countOnly: true });
/** A real member with authentication refuses the operator's read, but only after it has reached a quorum. */
const servingErrors = [refusals.userEmpty.text, refusals.notSupportedForLearner.text];

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export class OperatorClient {
  readonly #transport: Transport;
  readonly #members: readonly number[];

  constructor(transport: Transport, members: readonly string[]) {
    this.#transport = transport;
    this.#members = [...members.keys()];
  }

  /** Sends the requests one after the other, before the first fault. @throws Error if one fails */
  async sendAll(requests: readonly Request[]): Promise<void> {
    for (const request of requests) {
      const result = await this.#call(0, request, setupTimeoutMs);
      if ("error" in result) throw new Error(`the request ${request.type} for options.users failed: ${result.error}`);
    }
  }

  /** Compacts at the current revision, through the first member that knows it. The history has the result. */
  async compact(): Promise<void> {
    let isDone = false;
    const compactAt = async (member: number): Promise<void> => {
      const result = await this.#call(member, read);
      if (isDone || "error" in result) return;
      isDone = true;
      await this.#call(member, { type: "compact", revision: result.revision, physical: false });
    };
    await Promise.all(this.#members.map(compactAt));
  }

  /** Resolves when the members answer linearizable reads. */
  async untilServing(isExpected: (member: number) => boolean): Promise<void> {
    for (const member of this.#members) {
      while (isExpected(member)) {
        const result = await this.#call(member, read);
        if (!("error" in result) || servingErrors.includes(result.error)) break;
        await sleep(retryMs);
      }
    }
  }

  #call(member: number, request: Request, timeoutMs = callTimeoutMs): Promise<Result> {
    const method = unaryCalls[request.type];
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        const error = `no answer within ${timeoutMs} ms`;
        call.cancel(error);
        resolve({ error });
      }, timeoutMs);
      const call = this.#transport(
        { member, path: method.path, requireLeader: true, token: undefined },
        {
          message(bytes, taken) {
            taken();
            resolve({ revision: method.decodeAnswer(bytes).header.revision });
          },
          end({ text }) {
            clearTimeout(timer);
            resolve({ error: text });
          },
        },
      );
      call.send(method.encodeRequest(request));
      call.halfClose();
    });
  }
}
