/*
 * Ends a run in which a rate limit of nghttp2 could decide something. Those limits refill in real time, which nothing
 * can replace. Source: nghttp2_option_set_stream_reset_rate_limit and nghttp2_option_set_glitch_rate_limit.
 */

import { errorCodes, frameTypes } from "../../../../core/wire/http2/frames.ts";
import type { ScriptProcess } from "../loop/process.ts";
import type { LinkedSession } from "./http2-link.ts";

/** A server accepts so many resets on one connection at once. */
const resetsMax = 1_000;

/** Watches the frames of one session. */
export class Http2Limits implements LinkedSession {
  isServer = false;
  isDestroyed = false;
  /** The program may have lowered the limit. */
  ownResetsMax = (): number | undefined => undefined;
  readonly #owner: ScriptProcess;
  #resets = 0;
  #hasAskedForCalm = false;

  constructor(owner: ScriptProcess) {
    this.#owner = owner;
  }

  /** The program, and not nghttp2, sends GOAWAY with this code. */
  noteOwnGoaway(code: number | undefined): void {
    this.#hasAskedForCalm ||= code === errorCodes.enhanceYourCalm;
  }

  readonly onReceived = (type: number): void => {
    if (!this.isServer || type !== frameTypes.reset) return;
    const limit = Math.min(resetsMax, this.ownResetsMax() ?? resetsMax);
    if (++this.#resets > limit) this.#meet(`more than ${limit} reset streams on one connection`);
  };

  readonly onSent = (_type: number, goawayCode: number | undefined): void => {
    if (goawayCode === errorCodes.enhanceYourCalm && !this.#hasAskedForCalm) this.#meet("a flood of useless frames");
  };

  #meet(cause: string): void {
    this.#owner.giveUp(`meets a rate limit of HTTP/2 in real time (${cause})`);
  }
}
