/*
 * The operations of the store scope: those of a history, and further ones that only operators and members send.
 */
import type { AuthOperation, Operation, RangeOperation } from "../../../scenarios/history/history.ts";

export type OperationOf<Op extends Operation["op"]> = Extract<Operation, { readonly op: Op }>;

export type UserChange =
  | AuthOperation
  | { readonly op: "auth"; readonly change: "disable" }
  | { readonly op: "auth"; readonly change: "deleteUser" | "addUserWithoutPassword"; readonly user: string }
  | { readonly op: "auth"; readonly change: "deleteRole"; readonly role: string };

export interface AlarmChange {
  readonly op: "alarm";
  readonly action: "activate" | "deactivate";
  readonly id: number;
  readonly alarm: "noSpace" | "corrupt";
}

export const memberChangeKinds = ["add", "addLearner", "remove", "promote", "demote"] as const;

/** Changes only the replicated member list. No member of the simulation starts or stops because of it. */
export type MemberListChange =
  /** Uses a joint configuration if there are several changes, or a demotion. */
  | {
      readonly op: "changeMembers";
      readonly changes: readonly { readonly change: (typeof memberChangeKinds)[number]; readonly id: number }[];
      /** The setting of the member that proposes the change. Absent: that of the model. */
      readonly learnersMax?: number;
    }
  /** Sets the peer URL to that host. A member is added with the host that has the number of its id. */
  | { readonly op: "moveMember"; readonly id: number; readonly host: number }
  | { readonly op: "publishMember"; readonly id: number; readonly name: string }
  | { readonly op: "leaveJoint" };

/** `minor` stands for the release 3.minor. */
export type VersionChange =
  | { readonly op: "memberVersion"; readonly id: number; readonly minor: number }
  | { readonly op: "clusterVersion"; readonly minor: number }
  | { readonly op: "downgrade"; readonly minor: number }
  | { readonly op: "endDowngrade" };

/** The content of a log entry. */
export type Command =
  | OperationOf<"put" | "deleteRange" | "txn" | "compact" | "leaseGrant" | "leaseRevoke">
  | UserChange
  | AlarmChange
  | MemberListChange
  | VersionChange
  | { readonly op: "login"; readonly user: string; readonly checkedRevision: number }
  | { readonly op: "checkpoint"; readonly leases: readonly { readonly lease: string; readonly seconds: number }[] };

/** Bounds for the revisions of the keys in an answer. An absent bound, or 0, excludes no key. */
export interface RevisionFilter {
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export interface FilteredRange {
  readonly op: "filteredRange";
  readonly range: RangeOperation;
  readonly filter: RevisionFilter;
  /** Reads one page of a RangeStream. See {@link isPage}. */
  readonly pageBytesMax?: number;
}

/** A page has a limit, and no order or filter. Any other range ignores `pageBytesMax`. */
export const isPage = (read: FilteredRange): read is FilteredRange & { readonly pageBytesMax: number } => {
  const { limit = 0, sortOrder, sortTarget, countOnly } = read.range;
  const isPlain = (sortOrder ?? sortTarget ?? countOnly) === undefined && Object.keys(read.filter).length === 0;
  return read.pageBytesMax !== undefined && limit > 0 && isPlain;
};

export type KeyRead = OperationOf<"range" | "txn" | "hashKv"> | FilteredRange;

export type Query =
  | OperationOf<"look" | "leaseTimeToLive" | "leaseKeepAlive">
  | { readonly op: "userGet"; readonly user: string }
  | { readonly op: "roleGet"; readonly role: string };
