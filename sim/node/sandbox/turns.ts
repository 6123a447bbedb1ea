/*
 * Runs the program in turns. After each immediate, Node runs all pending promise jobs and process.nextTick callbacks. A
 * turn therefore lies between two adjacent immediates, and no other callback of the process can run within it.
 */

/** Node's own function, also while timers are replaced. */
const realImmediate = setImmediate;

export class Turns {
  #isInTurn = false;

  readonly isInTurn = (): boolean => this.#isInTurn;

  /** Begins the next turn, when the program waits for a timer or a reply. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      realImmediate(() => {
        this.#isInTurn = true;
        resolve();
      });
      realImmediate(() => {
        this.#isInTurn = false;
      });
    });
  }
}
