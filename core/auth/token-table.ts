/*
 * Simple tokens known to one member. Every member learns a token when it applies the entry that created it. Each member
 * expires tokens by its own clock, and a use extends the token only on the member that sees it. Tokens are not stored:
 * after a restart a member knows none, and its clients must authenticate again. Source: etcd v3 API, Auth, identity of
 * a call.
 */
import { reached } from "../coverage/reached.ts";

interface Known {
  readonly user: string;
  expiryMs: number;
}

/** Holds at most `tokensMax` tokens; the least recently used one is dropped. */
export class TokenTable {
  readonly #ttlMs: number;
  readonly #max: number;
  /** In order of last use. All tokens have the same time to live, so the first one expires first. */
  readonly #known = new Map<string, Known>();

  constructor(options: { readonly ttlSeconds: number; readonly max: number }) {
    this.#ttlMs = options.ttlSeconds * 1_000;
    this.#max = options.max;
  }

  get count(): number {
    return this.#known.size;
  }

  assign(token: string, user: string, nowMs: number): void {
    this.#forgetExpired(nowMs);
    if (this.#known.size >= this.#max) {
      for (const oldest of this.#known.keys()) {
        reached("auth/token-evicted");
        this.#known.delete(oldest);
        break;
      }
    }
    this.#known.set(token, { user, expiryMs: nowMs + this.#ttlMs });
  }

  /** Returns the user of the token and extends the token; undefined when it is unknown or expired. */
  use(token: string, nowMs: number): string | undefined {
    const known = this.#known.get(token);
    if (known === undefined) return undefined;
    this.#known.delete(token);
    reached("auth/token-expired", known.expiryMs <= nowMs);
    if (known.expiryMs <= nowMs) return undefined;
    known.expiryMs = nowMs + this.#ttlMs;
    this.#known.set(token, known);
    return known.user;
  }

  dropUser(user: string): void {
    for (const [token, known] of this.#known) {
      reached("auth/token-revoked", known.user === user);
      if (known.user === user) this.#known.delete(token);
    }
  }

  clear(): void {
    this.#known.clear();
  }

  #forgetExpired(nowMs: number): void {
    for (const [token, known] of this.#known) {
      if (known.expiryMs > nowMs) return;
      this.#known.delete(token);
    }
  }
}

/**
 * The log index contained in a token; undefined when the text is not a simple token. A member can validate the token
 * only after it has applied the entry at that index.
 */
export function indexOfToken(token: string): number | undefined {
  const index = /^[^.]*\.(\d{1,15})$/.exec(token)?.[1];
  return index === undefined ? undefined : Number(index);
}

const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/** Returns sixteen random letters. */
export function generateTokenPrefix(random: { below(bound: number): number }): string {
  let prefix = "";
  for (let length = 0; length < 16; length++) prefix += letters.charAt(random.below(letters.length));
  return prefix;
}
