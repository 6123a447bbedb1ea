/*
 * The formats of history files, and what a file contains after it was read.
 */
/** For `reports`, which reads files but does not import `core` directly. */
export { readDecoded, textBytesMax, utf16Order } from "../../../core/wire/text-file.ts";

import type { HistoryEvent } from "../../history/history.ts";
import type { Call } from "../../workloads/workload.ts";
import type { JepsenHistory } from "../jepsen/jepsen.ts";
import type { Omission } from "../jepsen/omissions.ts";

export type FormatName = "faultline" | "kv-jsonl" | "jepsen" | "etcd-robustness" | "calls";
export const formatNames: readonly FormatName[] = ["faultline", "kv-jsonl", "jepsen", "etcd-robustness", "calls"];

export type ParsedHistory =
  | ({
      readonly type: "events";
      readonly events: readonly HistoryEvent[];
      readonly lacks?: readonly string[];
      /** For the calls of a model: the ids of those whose answer has no output at all. */
      readonly withoutOutput?: readonly number[];
      /** For those of a log. It has the ids of the calls. */
      readonly omissions?: readonly Omission[];
      /** For those of Jepsen, whose events are only numbered: returns the times of each call by its id. */
      readonly timesById?: () => ReadonlyMap<number, Pick<Call, "callMs" | "retMs">>;
    } & Partial<Pick<JepsenHistory, "otherLines" | "openLine" | "damagedLine">>)
  | JepsenHistory;
