/*
 * The instances of a program with their calls and watches, as the rules see them.
 */
import type { CallEvent, ReturnEvent, WatchOpenEvent } from "../../../history/history.ts";
import type { Access } from "./key-ranges.ts";

/** A process of the program between its start and its end, or a client that belongs to no process. */
export interface Instance {
  readonly name: string;
  readonly calls: Call[];
  readonly watches: Watch[];
  /** The client and the member of its last call or watch. */
  last: { readonly client: string; readonly member: string };
  endedMs?: number;
}

export interface Call {
  readonly event: CallEvent;
  /** Undefined for a call of Faultline or of a helper, such as the set-up. */
  readonly instance: Instance | undefined;
  returned?: ReturnEvent;
}

export interface Watch {
  readonly open: WatchOpenEvent;
  readonly instance: Instance;
  /** The locks that its instance held when it opened it. */
  readonly locks: readonly string[];
  isEstablished: boolean;
  /** It has delivered the revisions from `startRevision` to before `nextRevision`. Both are 0 until they are known. */
  startRevision: number;
  nextRevision: number;
  /** "closed": by the program. "refused": by the member, for example after a compaction. "broken": by a fault. */
  end?: { readonly how: "closed" | "refused" | "broken"; readonly atMs: number };
}

/** An acknowledged put or delete. */
export interface Change {
  readonly access: Access;
  readonly revision: number;
  readonly call: Call;
}
