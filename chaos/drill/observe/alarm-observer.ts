/*
 * Records which corruption alarms are active, for the check of corruption alarms. It asks one member after the other,
 * five times a second, and records each change.
 */

import { type Answer, type MemberId, memberIdOf } from "../../../core/index.ts";
import { Observer } from "./observer.ts";

const askEveryMs = 200;
const answerMs = 500;

export class AlarmObserver extends Observer {
  readonly #nameOf = new Map<MemberId, string>();
  #turn = 0;
  #seen = "[]";

  begin(): void {
    this.repeat(askEveryMs, () => this.#ask());
  }

  async #ask(): Promise<void> {
    const { names, clients } = this.observed.cluster;
    const position = this.#turn % names.length;
    this.#turn += 1;
    const status = await this.observed.cluster.status(position, answerMs);
    if (!this.isOpen) return;
    if (status !== undefined) this.#nameOf.set(status.memberId, names[position] ?? "");
    const list = { type: "alarm", action: "get", memberId: memberIdOf(0n), alarm: "corrupt" } as const;
    const answer = await clients[position]?.ask(list, { timeoutMs: answerMs });
    if (this.isOpen && answer !== undefined) this.#note(names[position] ?? "", answer.alarms);
  }

  /**
   * Ignores a list without alarms: a member that lags behind does not know them yet. Records a list only if the name of
   * each member in it is known; members report their ids one by one.
   */
  #note(member: string, standing: Extract<Answer, { type: "alarm" }>["alarms"]): void {
    const alarms = standing.flatMap(({ memberId, alarm }) => {
      const name = this.#nameOf.get(memberId);
      return name === undefined || alarm === "none" ? [] : [{ member: name, alarm }];
    });
    const seen = JSON.stringify(alarms);
    if (alarms.length < standing.length || alarms.length === 0 || seen === this.#seen) return;
    this.#seen = seen;
    this.observed.record({ type: "alarms", atMs: this.observed.nowMs(), member, alarms });
  }
}
