/*
 * Keeps the messages of one stream in order when some of them are encoded in slices. The sender bounds the queue: a
 * message counts as unread until the client has received it.
 */
import type { Sliced } from "../../../core/index.ts";
import { inSlices } from "../backend/turn-budget.ts";

export class SendQueue {
  readonly #onFailure: (error: unknown) => void;
  #waiting: (Sliced<void> | (() => void))[] = [];
  #isRunning = false;

  /** @param onFailure called when a message cannot be encoded; later ones are dropped */
  constructor(onFailure: (error: unknown) => void) {
    this.#onFailure = onFailure;
  }

  /** Runs the action after all earlier messages: at once if there are none. */
  add(action: () => void): void {
    if (this.#isRunning) this.#waiting.push(action);
    else action();
  }

  addSliced<Message>(encoding: Sliced<Message>, send: (message: Message) => void): void {
    this.#waiting.push(encodeAndSend(encoding, send));
    if (this.#isRunning) return;
    this.#isRunning = true;
    inSlices((isSpent) => this.#run(isSpent)).catch((error: unknown) => {
      this.clear();
      this.#onFailure(error);
    });
  }

  /** Drops all messages, because the client is gone. */
  clear(): void {
    this.#waiting = [];
  }

  #run(isSpent: () => boolean): boolean {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (typeof next === "function") next();
      if (typeof next === "function" || next.next().done === true) this.#waiting.shift();
      if (isSpent()) break;
    }
    this.#isRunning = this.#waiting.length > 0;
    return !this.#isRunning;
  }
}

function* encodeAndSend<Message>(encoding: Sliced<Message>, send: (message: Message) => void): Sliced<void> {
  send(yield* encoding);
}
