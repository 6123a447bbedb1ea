/*
 * An automatic compaction must keep the history that its retention protects. ../rest-check.ts checks that it removes the rest.
 */
import type { MemberEvent } from "../../../../core/index.ts";
import type { MemberStep } from "../cluster.ts";
import { fail } from "./failure.ts";

export class Retention {
  /** By revision: when it was committed. A new store has revision 1. */
  readonly #committedMs = [0, 0];

  noteRevision(revision: number, nowMs: number): void {
    while (this.#committedMs.length <= revision) this.#committedMs.push(nowMs);
  }

  check({ host, member }: MemberStep, event: Extract<MemberEvent, { type: "autoCompaction" }>, nowMs: number): void {
    const { revision, retention } = event;
    const early = (what: string): never =>
      fail(host.name, "compacted-too-early", `it compacts to revision ${revision}, although it must keep ${what}`);
    if (retention.mode === "revision") {
      if (revision + retention.revisions > member.currentRevision)
        early(`${retention.revisions} revisions before ${member.currentRevision}`);
      return;
    }
    // The time of a tick may be a little earlier than the step that handles it.
    const ageMs = nowMs - (this.#committedMs[revision] ?? nowMs);
    if (ageMs + host.config.tickMs < retention.periodMs) early(`the state of ${retention.periodMs} ms ago`);
  }
}
