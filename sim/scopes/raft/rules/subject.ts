/*
 * The process that the rules check, and its state at an earlier moment.
 */

import type { MemberConfig, Raft } from "../../../../core/raft-only.ts";
import type { Watched } from "../../invariants.ts";
import type { StateBackend } from "../member/backend.ts";
import type { Member } from "../member/member.ts";
import type { Answers } from "./answers.ts";
import type { History } from "./history.ts";

export interface Subject {
  readonly member: Member;
  readonly raft: Raft;
  readonly backend: StateBackend;
  readonly config: MemberConfig;
  readonly history: History;
  readonly answers: Answers;
}

export class EarlierState {
  role: Raft["role"] = "follower";
  status: Raft["recoveryStatus"] = "normal";
  term = 0;
  commitIndex = 0;
  lastIndex = 0;

  copyFrom(raft: Raft): void {
    this.role = raft.role;
    this.status = raft.recoveryStatus;
    this.term = raft.term;
    this.commitIndex = raft.commitIndex;
    this.lastIndex = raft.lastIndex;
  }
}

/** Presents a process to the invariants of whole clusters. The hash of its state takes the place of the revision. */
export class WatchedProcess implements Watched {
  readonly raft: Raft;
  readonly #backend: StateBackend;

  constructor({ raft, backend }: Subject) {
    this.raft = raft;
    this.#backend = backend;
  }

  get appliedIndex(): number {
    return this.#backend.state.index;
  }
  get currentRevision(): number {
    return this.#backend.state.hash;
  }
  hashKv(): { readonly ok: false } {
    return { ok: false };
  }
  authHash(): number {
    return 0;
  }
  runningHash(): ReturnType<Watched["runningHash"]> {
    return { hash: this.currentRevision, compactRevision: 0, hashRevision: 0 };
  }
}
