/*
 * Known differences between the answers of Faultline and of a stock etcd 3.4.23, each with its reason. An entry
 * explains a difference by converting Faultline's answer into etcd's. A remaining difference is a failure. The campaign
 * counts the uses of each entry, so that unused ones can be removed.
 */
import { refusals } from "../../../../core/errors.ts";
import { type Plain, printed } from "./messages.ts";
import { isFields } from "./normal-form.ts";
import type { Seen } from "./steps.ts";

type Fields = { readonly [field: string]: Plain };

export interface Difference {
  readonly name: string;
  /** Why both answers are correct, or why etcd 3.4 is wrong. */
  readonly reason: string;
  /** Returns Faultline's answer in the form of etcd 3.4; undefined if this entry does not apply. */
  asStock(answer: { readonly ours: Plain; readonly stock: Plain; readonly step: string }): Plain | undefined;
}

/** Applies to all answers of one method. */
const ofMethod =
  (method: string, change: (ours: Fields, stock: Plain) => Plain | undefined): Difference["asStock"] =>
  ({ ours, stock, step }) =>
    step.endsWith(` ${method}`) && isFields(ours) ? change(ours, stock) : undefined;

const without = (fields: Fields, ...names: readonly string[]): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)));

/** Removes the lease from each key-value of a range that has no value. */
function withoutBareLeases(answer: Plain, field = ""): Plain {
  if (Array.isArray(answer)) return answer.map((item) => withoutBareLeases(item, field));
  if (!isFields(answer)) return answer;
  if (field === "kvs") return answer["value"] === undefined ? without(answer, "lease") : answer;
  return Object.fromEntries(Object.entries(answer).map(([name, inner]) => [name, withoutBareLeases(inner, name)]));
}

const textIn = (answer: Plain): string => (isFields(answer) ? String(answer["text"] ?? "") : "");
const rangeRefusals: ReadonlySet<string> = new Set([refusals.compacted.text, refusals.futureRevision.text]);
const rightsRefusals: ReadonlySet<string> = new Set(
  [refusals.userEmpty, refusals.permissionDenied, refusals.invalidAuthToken, refusals.authOldRevision].map(
    ({ text }) => text,
  ),
);
const putRefusals: ReadonlySet<string> = new Set([refusals.keyNotFound.text, refusals.leaseNotFound.text]);

export const differences: readonly Difference[] = [
  {
    name: "alarm-header",
    reason: "answers to Alarm have a header only since 3.5",
    asStock: ofMethod("Alarm", (ours) => without(ours, "header")),
  },
  {
    name: "hash-at-compacted-revision",
    reason: "3.6 returns the hash of exactly the compacted revision; 3.4 refuses that revision as compacted",
    asStock: ofMethod("HashKV", (ours, stock) =>
      textIn(stock) === refusals.compacted.text && ours["compactRevision"] === ours["hashRevision"] ? stock : undefined,
    ),
  },
  {
    name: "keys-only-without-lease",
    reason: "3.7 omits the lease together with the value in a read of keys only; 3.4 returns it",
    asStock: ({ ours, stock }) =>
      printed(withoutBareLeases(ours)) === printed(withoutBareLeases(stock)) ? stock : undefined,
  },
  {
    name: "alarm-text",
    reason: "the text of an alarm in a status ends with a space only before 3.7",
    asStock: ofMethod("Status", (ours) => {
      const { errors } = ours;
      return Array.isArray(errors)
        ? { ...ours, errors: errors.map((text) => String(text).replace(/alarm:\w+$/, "$& ")) }
        : undefined;
    }),
  },
  {
    name: "hash-revision",
    reason: "HashKVResponse.hash_revision is new in 3.6",
    asStock: ofMethod("HashKV", (ours) => without(ours, "hashRevision")),
  },
  {
    name: "status-fields",
    reason: "a status has storageVersion, dbSizeQuota and downgradeInfo only since 3.6",
    asStock: ofMethod("Status", (ours) => without(ours, "storageVersion", "dbSizeQuota", "downgradeInfo")),
  },
  {
    name: "calls-since-3.5",
    reason: "the methods Downgrade and AuthStatus exist only since 3.5",
    asStock: ({ ours, stock, step }) =>
      /^\d+ (?:Downgrade|AuthStatus)$/.test(step) &&
      isFields(stock) &&
      stock["code"] === "UNIMPLEMENTED" &&
      isFields(ours)
        ? stock
        : undefined,
  },
  {
    name: "unknown-sort-order",
    reason: "3.6 refuses an unknown sort order; 3.4 ignores it",
    asStock: ({ ours, stock, step }) =>
      step.endsWith(" Range") && textIn(ours) === refusals.invalidSortOption.text && textIn(stock) === ""
        ? stock
        : undefined,
  },
  {
    name: "hash-remembered-from-a-compaction",
    reason:
      "for a compacted revision, 3.6 returns the hash calculated during that compaction; Faultline calculates it on request",
    asStock: ofMethod("HashKV", (ours, stock) =>
      isFields(stock) &&
      ours["compactRevision"] === ours["hashRevision"] &&
      stock["hashRevision"] === ours["hashRevision"]
        ? stock
        : undefined,
    ),
  },
  {
    name: "txn-check-order",
    reason: "3.6 checks the operations of a transaction in order; 3.4 checks all puts, then all ranges",
    asStock: ({ ours, stock, step }) =>
      step.endsWith(" Txn") && rangeRefusals.has(textIn(ours)) && putRefusals.has(textIn(stock)) ? stock : undefined,
  },
  {
    name: "rights-asked-since-3.5",
    reason: "3.6 requires permissions to read leases, members, alarms and status; 3.4 does not",
    asStock: ({ ours, stock, step }) =>
      /^\d+ (?:LeaseTimeToLive|LeaseLeases|MemberList|Status|Alarm)$/.test(step) &&
      rightsRefusals.has(textIn(ours)) &&
      textIn(stock) === ""
        ? stock
        : undefined,
  },
  {
    name: "maintenance-refusal-unmapped",
    reason: "3.4 returns refusals of Alarm and HashKV with the code UNKNOWN; since 3.5 they have the usual codes",
    asStock: ({ ours, stock, step }) =>
      /^\d+ (?:Alarm|HashKV)$/.test(step) &&
      isFields(stock) &&
      stock["code"] === "UNKNOWN" &&
      textIn(stock) === textIn(ours).replace("etcdserver:", "auth:")
        ? stock
        : undefined,
  },
  {
    name: "root-role-shows-its-right",
    reason: "3.6 lists full permissions for the role root; 3.4 lists only granted ones, usually none",
    asStock: ofMethod("RoleGet", (ours, stock) => {
      if (printed(ours["perm"]) !== '[{"permType":2,"rangeEnd":"\\u0000"}]' || !isFields(stock)) return undefined;
      const { perm } = stock;
      return { ...without(ours, "perm"), ...(perm === undefined ? {} : { perm }) };
    }),
  },
  {
    name: "lock-whose-key-went",
    reason: "since 3.5, a lock fails if its key was deleted while it waited; 3.4 grants it",
    asStock: ({ ours, stock, step }) =>
      step.includes(" Lock (") && textIn(ours) === "mutex: session is expired" && textIn(stock) === ""
        ? stock
        : undefined,
  },
  {
    name: "campaign-whose-key-went",
    reason: "etcd reports a win to a candidate whose key was deleted while it waited; another candidate may lead then",
    asStock: ({ ours, stock, step }) =>
      step.includes(" Campaign (") && textIn(ours) === "election: not leader" && textIn(stock) === ""
        ? stock
        : undefined,
  },
  {
    name: "negative-watch-start",
    reason: "3.6 refuses a watch with a negative start revision; 3.4 creates it and then cancels it as compacted",
    asStock: ({ ours, stock, step }) => {
      if (!step.endsWith(" watch") || !Array.isArray(ours) || !Array.isArray(stock)) return undefined;
      const [refused] = ours as readonly Plain[];
      const [created, canceled] = stock as readonly Plain[];
      const isRefused =
        isFields(refused) && refused["watchId"] === -1n && refused["cancelReason"] === refusals.compacted.text;
      const isCanceled = isFields(canceled) && canceled["canceled"] === true && "compactRevision" in canceled;
      if (!isRefused || !isCanceled || !isFields(created) || stock.length !== 2) return undefined;
      return printed(created["header"]) === printed(refused["header"]) ? stock : undefined;
    },
  },
  {
    name: "tombstone-at-compacted-revision",
    reason:
      "since 3.4.34, a deletion at exactly the compacted revision is kept; earlier releases omit it from a watch that starts there",
    asStock: ({ ours, step }) => {
      if (!/, watch -?\d+$/.test(step) || !isFields(ours) || !Array.isArray(ours["events"])) return undefined;
      const { compactedBefore } = ours;
      const events = (ours["events"] as readonly Plain[]).filter((event) => {
        const kv = isFields(event) && event["type"] === 1 ? event["kv"] : undefined;
        return !(isFields(kv) && kv["modRevision"] === compactedBefore);
      });
      return { ...ours, events };
    },
  },
];

/**
 * Returns the entries that convert Faultline's answer into etcd's; undefined if none do. Equal answers need no entry.
 */
export function explain(ours: Seen, stock: Seen): readonly string[] | undefined {
  if (ours.step !== stock.step) return undefined;
  const wanted = printed(stock.outcome);
  let answer = ours.outcome;
  const needed: string[] = [];
  for (const { name, asStock } of differences) {
    if (printed(answer) === wanted) break;
    const changed = asStock({ ours: answer, stock: stock.outcome, step: ours.step });
    if (changed === undefined || printed(changed) === printed(answer)) continue;
    answer = changed;
    needed.push(name);
  }
  return printed(answer) === wanted ? needed : undefined;
}
