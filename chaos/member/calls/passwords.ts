/*
 * Hashes and checks passwords with bcrypt on a thread, one at a time. Several at once would take all cores from the
 * member, and its peers would consider it dead. This also slows down attackers who guess passwords. The native library
 * is loaded on first use.
 */
import type { RequestId } from "../../../core/index.ts";

const bcrypt = () => import("@node-rs/bcrypt");

export interface PasswordsOptions {
  /** Binary logarithm of the number of rounds. */
  readonly cost: number;
  readonly onHashed: (requestId: RequestId, hash: string) => void;
  readonly onChecked: (requestId: RequestId, matches: boolean) => void;
  /** The library failed. The call gets no result and reaches its timeout. */
  readonly onFailure: (error: unknown) => void;
}

/** The core limits the number of waiting passwords (`passwordCallsMax`). */
export class Passwords {
  readonly #options: PasswordsOptions;
  readonly #waiting: (() => Promise<void>)[] = [];
  #busy = false;
  #stopped = false;

  constructor(options: PasswordsOptions) {
    this.#options = options;
  }

  hash(requestId: RequestId, password: string): void {
    this.#enqueue(async () => {
      const { hash } = await bcrypt();
      const text = await hash(password, this.#options.cost);
      if (!this.#stopped) this.#options.onHashed(requestId, text);
    });
  }

  check(requestId: RequestId, password: string, hashed: string): void {
    this.#enqueue(async () => {
      const { verify } = await bcrypt();
      // An invalid hash matches no password.
      const matches = await verify(password, hashed).catch(() => false);
      if (!this.#stopped) this.#options.onChecked(requestId, matches);
    });
  }

  /** Reports no more results. */
  stop(): void {
    this.#stopped = true;
    this.#waiting.splice(0);
  }

  #enqueue(work: () => Promise<void>): void {
    this.#waiting.push(work);
    if (!this.#busy) this.#work().catch(this.#options.onFailure);
  }

  async #work(): Promise<void> {
    this.#busy = true;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      await next().catch(this.#options.onFailure);
    }
    this.#busy = false;
  }
}
