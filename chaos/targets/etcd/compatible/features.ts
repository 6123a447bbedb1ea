/*
 * The parts of etcd's API that a server may lack, and which of them a planned call or watch needs.
 */
import type { PlannedOperation, PlannedTxn } from "../../../../scenarios/plan/plan.ts";

/** The title of each feature. */
export const features = {
  put: "put",
  putOptions: "options of a put",
  delete: "delete",
  guardedWrite: "compare and swap",
  guardedDeleteOfNew: "delete if absent",
  txn: "other transactions",
  versions: "versions of keys",
  limit: "limit and count",
  past: "old revisions",
  serializable: "serializable reads",
  sort: "sorted reads",
  compact: "compaction",
  leases: "leases",
  watch: "watches",
  watchFilters: "watch filters",
  plainEvents: "plain events",
  hashes: "hashes",
  membership: "leader, members",
} as const;

export type Feature = keyof typeof features;

export interface ServerApi {
  /** The features that a single client does not get as from etcd, each with what it got instead. */
  readonly lacking: { readonly [Name in Feature]?: string };
  /** The server writes keys of its own when it starts. */
  readonly hasOwnKeys: boolean;
}

export const has = ({ lacking }: ServerApi, ...needed: readonly Feature[]): boolean =>
  needed.every((feature) => lacking[feature] === undefined);

/** The features without which a check can judge nothing. */
export const needsOfCheck: { readonly [check: string]: readonly Feature[] } = {
  watch: ["watch"],
  leases: ["leases"],
  serializable: ["serializable"],
  replicas: ["hashes"],
  locks: ["leases", "txn"],
};

const when = (condition: unknown, ...needed: readonly Feature[]): readonly Feature[] => (condition ? needed : []);

/** The features that a planned call uses. Users are none: a drill never enables them on such a server. */
export function needsOf(operation: PlannedOperation): readonly Feature[] {
  switch (operation.op) {
    case "range":
      return [
        ...when(operation.limit || operation.countOnly || operation.keysOnly, "limit"),
        ...when("revision" in operation || "revisionBack" in operation, "past"),
        ...when(operation.serializable, "serializable"),
        ...when(operation.sortOrder ?? operation.sortTarget, "sort"),
        ...when(operation.sortTarget === "version", "versions"),
      ];
    case "put":
      return [
        "put",
        ...when(operation.prevKv || operation.ignoreValue || operation.ignoreLease, "putOptions"),
        ...when(operation.lease, "leases"),
      ];
    case "deleteRange":
      return ["delete"];
    case "txn":
      return needsOfTxn(operation);
    case "compact":
      return ["compact"];
    case "hashKv":
      return ["hashes"];
    case "leaseGrant":
    case "leaseRevoke":
    case "leaseKeepAlive":
    case "leaseTimeToLive":
      return ["leases"];
    default:
      // Queries of an operator, whose answers no check uses.
      return ["membership"];
  }
}

function needsOfTxn(txn: PlannedTxn): readonly Feature[] {
  const inner = [...txn.success, ...txn.failure].flatMap(needsOf).filter((it) => it !== "put" && it !== "delete");
  const targets = txn.compares.map(({ target }) => target);
  return [
    isGuardedWrite(txn) && inner.every((it) => it === "leases") ? "guardedWrite" : "txn",
    ...inner,
    ...when(targets.includes("version"), "versions"),
    ...when(targets.includes("lease"), "leases"),
  ];
}

/** The transaction of a Kubernetes API server: change one key if its modRevision is as seen, otherwise read it. */
function isGuardedWrite({ compares, success, failure }: PlannedTxn): boolean {
  const [[compare], [change], [read]] = [compares, success, failure];
  if ([compares, success, failure].some(({ length }) => length !== 1)) return false;
  if (compare?.target !== "mod" || compare.result !== "equal" || read?.op !== "range") return false;
  if (change?.op !== "put" && change?.op !== "deleteRange") return false;
  return [compare, change, read].every((it) => it.key === compare.key && !("rangeEnd" in it) && !("prevKv" in it));
}

/** That transaction around one change. */
export const guardedWrite = <Change extends { readonly key: string }, Operand>(change: Change, operand: Operand) =>
  ({
    op: "txn",
    compares: [{ target: "mod", result: "equal", key: change.key, operand }],
    success: [change],
    failure: [{ op: "range", key: change.key }],
  }) as const;
