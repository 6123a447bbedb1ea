/*
 * Passes writes through core's quota. A member without space must refuse writes that add data, and must tell the other
 * members through an alarm in the log. Source: etcd v3 API, Alarm, NOSPACE.
 */

import type { Backend } from "../../../../core/index.ts";
import { type CommandRequest, memberItself, Quota } from "../../../../core/store-only.ts";
import { act } from "../../recording/recorder.ts";
import { type MemberView, replyOf } from "../context.ts";
import { quotaBytesOf, refusalOfAlarms } from "../model/state.ts";
import type { AlarmChange, Command } from "../operations.ts";
import { memberNames } from "../plan.ts";
import { idOfMember } from "../requests.ts";
import { expectSame, fail } from "./expect.ts";
import { outboxOf } from "./reads.ts";

export class Space {
  readonly #member: MemberView;
  readonly #backend: Backend;
  readonly #quota: Quota;
  readonly #alarm: AlarmChange;
  readonly #isFull = { disk: false, memory: false };
  #bytesAtTick: number;
  /** The last time at which the alarm was unnecessary, proposed or active. */
  #correctAtMs: number;

  constructor(member: MemberView, backend: Backend) {
    const { machine, config, cluster, run } = member;
    this.#member = member;
    this.#backend = backend;
    this.#bytesAtTick = backend.size().allocatedBytes;
    this.#correctAtMs = run.nowMs;
    this.#alarm = { op: "alarm", action: "activate", id: memberNames.indexOf(member.name) + 1, alarm: "noSpace" };
    const id = idOfMember(this.#alarm.id);
    const propose = (request: CommandRequest): undefined => {
      this.#correctAtMs = run.nowMs;
      cluster.log.append(this.#alarm, memberItself, request);
    };
    this.#quota = new Quota({
      raft: { id, leaderId: id },
      machine,
      backend,
      config,
      proposals: { propose },
      outbox: outboxOf(member),
    });
  }

  #lacksSpace(): boolean {
    return this.#isFull.disk || this.#isFull.memory;
  }

  note(of: "disk" | "memory", isFull: boolean): void {
    this.#isFull[of] = isFull;
    if (of === "disk") this.#quota.note(isFull, this.#member.run.nowMs);
    else this.#quota.noteMemory(isFull, this.#member.run.nowMs);
  }

  tick(): void {
    const { run, state, config } = this.#member;
    this.#quota.tick(run.nowMs);
    this.#bytesAtTick = this.#backend.size().allocatedBytes;
    const isActive = state.alarms.some(({ id, alarm }) => id === this.#alarm.id && alarm === "noSpace");
    if (isActive || !this.#lacksSpace()) this.#correctAtMs = run.nowMs;
    const waitedMs = run.nowMs - this.#correctAtMs;
    if (waitedMs > 2 * config.electionTicks * config.tickMs) {
      fail(this.#member, "wrong-quota", `the member has had no space for ${waitedMs} ms, but proposes no alarm`);
    }
  }

  /** Returns true when the write may enter the log. */
  admits(command: Command, request: CommandRequest): boolean {
    const { state, config, cluster, run, name } = this.#member;
    const bytes = quotaBytesOf(command);
    const isRefused = this.#lacksSpace() || refusalOfAlarms(state, command) === "noSpace";
    const exceeds = config.quotaBytes >= 0 && this.#bytesAtTick + bytes >= config.quotaBytes;
    const expected = bytes > 0 && isRefused ? "refuse" : bytes > 0 && exceeds ? "raiseAlarm" : "pass";
    const actual = this.#quota.check(request);
    expectSame(this.#member, "wrong-quota", { of: command, expected, actual });
    if (actual === "raiseAlarm") cluster.log.append(this.#alarm);
    if (actual !== "pass") run.trace?.(...act(name, `refuses the write: noSpace`, replyOf(this.#member)));
    return actual === "pass";
  }
}
