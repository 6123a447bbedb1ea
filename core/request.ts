/*
 * Client requests and their answers as plain data: etcd's v3 API without its wire format (core/wire converts between
 * the two). Absence is `undefined`; an empty range end on the wire counts as absent. Source: etcd v3 API, KV, Lease,
 * Watch, Cluster and Maintenance services.
 */
import type { RefusalName } from "./errors.ts";
import type { ClusterId, LeaseId, MemberId, Revision, Term, WatchId } from "./ids.ts";

/** One key, or [key, rangeEnd); a rangeEnd of one zero byte means every key ≥ key. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array | undefined;
}

export interface KeyValue {
  readonly key: Uint8Array;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** Number of puts since the key was created, from 1. */
  readonly version: number;
  readonly value: Uint8Array;
  /** 0n when not attached to a lease. */
  readonly lease: LeaseId;
}

export type SortOrder = "none" | "ascend" | "descend" | "unknown";
export type SortTarget = "key" | "version" | "create" | "mod" | "value" | "unknown";

export interface RangeRequest extends KeyRange {
  readonly type: "range";
  /** ≤ 0: no limit. */
  readonly limit: number;
  /** ≤ 0: current. */
  readonly revision: number;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** The next four filters are inactive at 0. */
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
  /**
   * For one page of a RangeStream, in key order. The read ends at `limit` or at this size of keys and values. `count`
   * covers only the page, so that a stream does not pass the remaining keys once for each page.
   */
  readonly pageBytesMax?: number;
}

export interface PutRequest {
  readonly type: "put";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: LeaseId;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface DeleteRangeRequest extends KeyRange {
  readonly type: "deleteRange";
  readonly prevKv: boolean;
}

export type CompareResult = "equal" | "greater" | "less" | "notEqual" | "unknown";
/** The value to compare with. With an `unknown` target the stored value counts as equal. */
export type CompareOperand =
  | { readonly target: "version" | "create" | "mod"; readonly number: number }
  | { readonly target: "value"; readonly value: Uint8Array }
  | { readonly target: "lease"; readonly lease: LeaseId }
  | { readonly target: "unknown" };

export interface Compare extends KeyRange {
  readonly result: CompareResult;
  readonly operand: CompareOperand;
}

export interface TxnRequest {
  readonly type: "txn";
  readonly compares: readonly Compare[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
}

/** `empty` is an operation on the wire without content; it is refused. */
export type TxnOperation = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest | { readonly type: "empty" };

export interface CompactRequest {
  readonly type: "compact";
  readonly revision: number;
  /** Answer only after the old entries are removed. */
  readonly physical: boolean;
}

export interface LeaseGrantRequest {
  readonly type: "leaseGrant";
  /** 0n: the member chooses one. */
  readonly leaseId: LeaseId;
  readonly ttlSeconds: number;
}
export interface LeaseRevokeRequest {
  readonly type: "leaseRevoke";
  readonly leaseId: LeaseId;
}
export interface LeaseTimeToLiveRequest {
  readonly type: "leaseTimeToLive";
  readonly leaseId: LeaseId;
  readonly keys: boolean;
}
export interface LeaseLeasesRequest {
  readonly type: "leaseLeases";
}
export interface MemberListRequest {
  readonly type: "memberList";
  readonly linearizable: boolean;
}
export interface MemberAddRequest {
  readonly type: "memberAdd";
  /** Chosen by the world, because the core has neither a clock nor a hash function for new ids. */
  readonly memberId: MemberId;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}
export interface MemberRemoveRequest {
  readonly type: "memberRemove";
  readonly memberId: MemberId;
}
/** Replaces only the peer URLs. */
export interface MemberUpdateRequest {
  readonly type: "memberUpdate";
  readonly memberId: MemberId;
  readonly peerUrls: readonly string[];
}
/** Changes a learner into a voter. */
export interface MemberPromoteRequest {
  readonly type: "memberPromote";
  readonly memberId: MemberId;
}
/**
 * Makes several membership changes in one step, or none of them. No member may appear twice. Not part of etcd's API.
 */
export interface MemberReconfigureRequest {
  readonly type: "memberReconfigure";
  readonly add: readonly Pick<MemberRecord, "memberId" | "peerUrls" | "isLearner">[];
  readonly remove: readonly MemberId[];
  /** `promote`: learners that become voters. `demote`: voters that become learners. */
  readonly promote: readonly MemberId[];
  readonly demote: readonly MemberId[];
}
/** Only the leader answers, once the target leads. */
export interface MoveLeaderRequest {
  readonly type: "moveLeader";
  readonly targetId: MemberId;
}
/** Checks, starts or cancels a downgrade of the cluster to that release. */
export interface DowngradeRequest {
  readonly type: "downgrade";
  readonly action: "validate" | "enable" | "cancel" | "unknown";
  readonly version: string;
}
export interface DowngradeInfo {
  readonly enabled: boolean;
  readonly targetVersion: string;
}
export interface StatusRequest {
  readonly type: "status";
}
/** revision 0: the current one. */
export interface HashKvRequest {
  readonly type: "hashKv";
  readonly revision: number;
}
export type AlarmType = "none" | "noSpace" | "corrupt";
export interface AlarmRequest {
  readonly type: "alarm";
  readonly action: "get" | "activate" | "deactivate";
  readonly memberId: MemberId;
  readonly alarm: AlarmType;
}

// ---- auth ----------------------------------------------------------------------------------------------------

export type PermissionType = "read" | "write" | "readWrite";
export interface Permission extends KeyRange {
  readonly type: PermissionType;
}

/** Calls of the Auth service. A password never leaves the member that received it. */
export type AuthRequest =
  | { readonly type: "authEnable" }
  | { readonly type: "authDisable" }
  | { readonly type: "authStatus" }
  | { readonly type: "authenticate"; readonly name: string; readonly password: string }
  | { readonly type: "userAdd"; readonly name: string; readonly password: string; readonly noPassword: boolean }
  | { readonly type: "userGet"; readonly name: string }
  | { readonly type: "userList" }
  | { readonly type: "userDelete"; readonly name: string }
  | { readonly type: "userChangePassword"; readonly name: string; readonly password: string }
  | { readonly type: "userGrantRole"; readonly name: string; readonly role: string }
  | { readonly type: "userRevokeRole"; readonly name: string; readonly role: string }
  | { readonly type: "roleAdd"; readonly role: string }
  | { readonly type: "roleGet"; readonly role: string }
  | { readonly type: "roleList" }
  | { readonly type: "roleDelete"; readonly role: string }
  | {
      readonly type: "roleGrantPermission";
      readonly role: string;
      /** undefined when the client sent none; refused. */
      readonly permission: Permission | undefined;
    }
  | ({ readonly type: "roleRevokePermission"; readonly role: string } & KeyRange);

/** Names of roles and users are in byte order. */
export type AuthAnswer =
  | { readonly type: "authEnable" }
  | { readonly type: "authDisable" }
  | { readonly type: "authStatus"; readonly enabled: boolean; readonly authRevision: number }
  | {
      readonly type: "authenticate";
      /** Empty when simple tokens are disabled. The world then signs a token for that user and revision. */
      readonly token: string;
      readonly user: string;
      readonly authRevision: number;
      /** For a signed token, which must contain it. */
      readonly passwordStamp?: number;
    }
  | { readonly type: "userAdd" }
  | { readonly type: "userGet"; readonly roles: readonly string[] }
  | { readonly type: "userList"; readonly names: readonly string[] }
  | { readonly type: "userDelete" }
  | { readonly type: "userChangePassword" }
  | { readonly type: "userGrantRole" }
  | { readonly type: "userRevokeRole" }
  | { readonly type: "roleAdd" }
  | { readonly type: "roleGet"; readonly permissions: readonly Permission[] }
  | { readonly type: "roleList"; readonly names: readonly string[] }
  | { readonly type: "roleDelete" }
  | { readonly type: "roleGrantPermission" }
  | { readonly type: "roleRevokePermission" };

/** One unary call. */
export type Request =
  | AuthRequest
  | RangeRequest
  | PutRequest
  | DeleteRangeRequest
  | TxnRequest
  | CompactRequest
  | LeaseGrantRequest
  | LeaseRevokeRequest
  | LeaseTimeToLiveRequest
  | LeaseLeasesRequest
  | MemberListRequest
  | MemberAddRequest
  | MemberRemoveRequest
  | MemberUpdateRequest
  | MemberPromoteRequest
  | MemberReconfigureRequest
  | MoveLeaderRequest
  | DowngradeRequest
  | StatusRequest
  | HashKvRequest
  | AlarmRequest;

/** Part of every answer. `memberId` is the member that answered. */
export interface Header {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  /** 0 in answers without a revision (Cluster service, nested transactions). */
  readonly revision: Revision;
  readonly raftTerm: Term;
}

export interface RangeAnswer {
  readonly type: "range";
  readonly keyValues: readonly KeyValue[];
  readonly more: boolean;
  readonly count: number;
}
export interface PutAnswer {
  readonly type: "put";
  readonly prevKv: KeyValue | undefined;
}
export interface DeleteRangeAnswer {
  readonly type: "deleteRange";
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}
export interface TxnAnswer {
  readonly type: "txn";
  readonly succeeded: boolean;
  readonly responses: readonly TxnResponse[];
}
/** Answer to one operation of a transaction. Its header contains only this revision (0 for a nested transaction). */
export interface TxnResponse {
  readonly revision: Revision;
  readonly answer: RangeAnswer | PutAnswer | DeleteRangeAnswer | TxnAnswer;
}
export interface MemberRecord {
  readonly memberId: MemberId;
  /** Empty until the member has started and published its attributes. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  /** This learner was a voter before. It may not know yet that it is a learner. */
  readonly wasVoter?: boolean;
}
export interface AlarmRecord {
  readonly memberId: MemberId;
  readonly alarm: AlarmType;
}

/** Content of an accepted answer. */
export type Answer =
  | AuthAnswer
  | RangeAnswer
  | PutAnswer
  | DeleteRangeAnswer
  | TxnAnswer
  | { readonly type: "compact" }
  | { readonly type: "leaseGrant"; readonly leaseId: LeaseId; readonly ttlSeconds: number }
  | { readonly type: "leaseRevoke" }
  | {
      readonly type: "leaseTimeToLive";
      readonly leaseId: LeaseId;
      /** Remaining whole seconds; −1 when the lease is unknown. */
      readonly ttlSeconds: number;
      readonly grantedTtlSeconds: number;
      readonly keys: readonly Uint8Array[];
    }
  | { readonly type: "leaseLeases"; readonly leaseIds: readonly LeaseId[] }
  | { readonly type: "memberList"; readonly members: readonly MemberRecord[] }
  | { readonly type: "memberAdd"; readonly member: MemberRecord; readonly members: readonly MemberRecord[] }
  /** These three contain the members after the change. */
  | { readonly type: "memberRemove"; readonly members: readonly MemberRecord[] }
  | { readonly type: "memberUpdate"; readonly members: readonly MemberRecord[] }
  | { readonly type: "memberPromote"; readonly members: readonly MemberRecord[] }
  /** The change is committed. Removed members stay in the list until the joint configuration ends. */
  | { readonly type: "memberReconfigure"; readonly members: readonly MemberRecord[] }
  | { readonly type: "moveLeader" }
  /** Major and minor number of the cluster version. */
  | { readonly type: "downgrade"; readonly version: string }
  | {
      readonly type: "status";
      readonly dbSizeBytes: number;
      readonly dbSizeInUseBytes: number;
      readonly leaderId: MemberId | undefined;
      readonly committedIndex: number;
      readonly appliedIndex: number;
      readonly raftTerm: number;
      readonly isLearner: boolean;
      readonly errors: readonly string[];
      /** Absent: no downgrade is active. */
      readonly downgrade?: DowngradeInfo;
    }
  | {
      readonly type: "hashKv";
      /** CRC-32C, unsigned. */
      readonly hash: number;
      /** −1 when never compacted. */
      readonly compactRevision: number;
      readonly hashRevision: number;
    }
  | { readonly type: "alarm"; readonly alarms: readonly AlarmRecord[] };

export type Reply =
  | { readonly ok: true; readonly header: Header; readonly answer: Answer }
  | { readonly ok: false; readonly refusal: RefusalName };

// ---- streams -------------------------------------------------------------------------------------------------

export interface WatchCreateRequest extends KeyRange {
  readonly type: "watchCreate";
  /** 0: start with the next change. */
  readonly startRevision: number;
  readonly progressNotify: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  /** 0n: the member chooses one. */
  readonly watchId: WatchId;
  readonly fragment: boolean;
  /** The watch will probably end after its first event, so it gets small replies. The API of etcd lacks this field. */
  readonly wantsOneEvent?: true;
}
export type StreamRequest =
  | WatchCreateRequest
  | { readonly type: "watchCancel"; readonly watchId: WatchId }
  | { readonly type: "watchProgress" }
  | { readonly type: "leaseKeepAlive"; readonly leaseId: LeaseId };

export interface WatchEvent {
  readonly type: "put" | "delete";
  /** For a delete, only key and modRevision are set. */
  readonly keyValue: KeyValue;
  readonly prevKv: KeyValue | undefined;
}

export interface WatchReply {
  readonly type: "watch";
  readonly header: Header;
  readonly watchId: WatchId;
  readonly created: boolean;
  readonly canceled: boolean;
  /** 0 unless a compaction cancelled the watch. */
  readonly compactRevision: number;
  readonly cancelReason: string;
  readonly fragment: boolean;
  readonly events: readonly WatchEvent[];
}
export interface KeepAliveReply {
  readonly type: "leaseKeepAlive";
  readonly header: Header;
  readonly leaseId: LeaseId;
  /** 0 when the lease is unknown or expired. */
  readonly ttlSeconds: number;
}
export type StreamReply = WatchReply | KeepAliveReply;
