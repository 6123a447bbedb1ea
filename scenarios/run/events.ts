/*
 * What the nodes of a run do that no client sees. Each world and the reader of logs emit these events, and the rows of
 * checks/table.ts judge them. An event has facts; a check makes the text.
 */

import type { Violation } from "../check/verdict.ts";
import type { ExceptionEntry } from "../history/logs/entries.ts";
import type { Assertion } from "./assertions.ts";
import type { Circumstances } from "./excuses/evidence.ts";
import type { End } from "./process-ends.ts";

/** One observation of a node. */
export type NodeEvent =
  /** Any process of the node has ended: a command, or one of its descendants. */
  | { readonly type: "ended"; readonly node: string; readonly end: End; readonly atMs: number }
  /** A process has logged an exception. It may have handled it, and the event can come before or after its end. */
  | ({ readonly type: "exception"; readonly node: string; readonly entry: ExceptionEntry } & Circumstances)
  /** A process has logged the report of a runtime in an unknown form, or only a part of it. */
  | { readonly type: "unreadReport"; readonly node: string; readonly message: string }
  /** A line says that a child has crashed, in a world that does not see the ends of children. */
  | ({
      readonly type: "childCrash";
      readonly node: string;
      readonly signal: string;
      readonly line: string;
    } & Circumstances)
  /** Without `assertion`, a process that has assertions starts. */
  | ({ readonly type: "assertion"; readonly node: string; readonly assertion: Assertion | undefined } & Circumstances)
  /** A log line whose meaning only one kind of server knows, such as etcd's report of a lost state. */
  | { readonly type: "alarm"; readonly violation: Violation };
