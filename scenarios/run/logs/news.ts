/*
 * Finds the lines with which a node reports a change, such as a new role or a restored snapshot. A server logs such a line
 * seldom, whereas it repeats the lines of requests and of retries.
 */
import { wordsOf } from "../../history/logs/identity.ts";
import type { Plan } from "../../plan/plan.ts";

/** A line is new if its node has not logged the same words within this time. */
const newAfterMs = 1_000;

/** Whether a client or an interrupt of the plan waits for such a line. */
export const waitsForNews = ({ clients, faults }: Plan): boolean =>
  clients.some(({ followsLog }) => followsLog) ||
  faults.some(({ fault }) => fault.fault === "interrupt" && fault.after === "newLineLogged");

export class News {
  /** By node and words. */
  readonly #loggedAtMs = new Map<string, number>();

  /** Takes the lines of all nodes in order. */
  isNew(node: string, line: string, nowMs: number): boolean {
    const key = `${node} ${wordsOf(line)}`;
    const lastMs = this.#loggedAtMs.get(key) ?? Number.NEGATIVE_INFINITY;
    this.#loggedAtMs.set(key, nowMs);
    return nowMs - lastMs > newAfterMs;
  }
}
