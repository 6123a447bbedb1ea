/*
 * Hashes and compares passwords in simulated time. The hashes are salted and take long, as with bcrypt, but they depend
 * only on the seed and the number of earlier requests, so a run can be repeated. They protect nothing.
 */
import type { Input } from "../../../../core/index.ts";
import { combine32, remainder } from "../../../machine/random.ts";
import type { PasswordWork } from "./host-world.ts";

/** The member's input without the time. */
export type PasswordResult =
  | Omit<Extract<Input, { readonly type: "passwordHashed" }>, "nowMs">
  | Omit<Extract<Input, { readonly type: "passwordChecked" }>, "nowMs">;

export const inputOf = (result: PasswordResult, nowMs: number): Input =>
  result.type === "passwordHashed"
    ? { type: result.type, nowMs, requestId: result.requestId, hash: result.hash }
    : { type: result.type, nowMs, requestId: result.requestId, matches: result.matches };

/** Shortest duration of a hash, and how much longer it may take, in microseconds, as with bcrypt. */
const workUs = { least: 40_000, spread: 60_000 };

export class SimPasswords {
  readonly #seed: number;
  #done = 0;

  constructor(seed: number) {
    this.#seed = combine32(seed, 0x5a17);
  }

  /** Returns the result and the delay until the member gets it. */
  work(work: PasswordWork): { readonly afterUs: number; readonly result: PasswordResult } {
    this.#done += 1;
    const randomValue = combine32(this.#seed, this.#done);
    const afterUs = workUs.least + remainder(randomValue, workUs.spread);
    const { requestId, password } = work;
    if (work.type === "hashPassword") {
      const hash = hashOf(password, randomValue.toString(16));
      return { afterUs, result: { type: "passwordHashed", requestId, hash } };
    }
    return { afterUs, result: { type: "passwordChecked", requestId, matches: isPasswordOf(password, work.hash) } };
  }
}

export const isPasswordOf = (password: string, hash: string): boolean =>
  hashOf(password, hash.split("$")[1] ?? "") === hash;

/** `sim$salt$digest`. */
function hashOf(password: string, salt: string): string {
  let digest = 1;
  for (const character of `${salt}/${password}`) digest = combine32(digest, character.codePointAt(0) ?? 0);
  return `sim$${salt}$${digest.toString(16)}`;
}
