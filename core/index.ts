/*
 * The entry point of core for all other folders.
 */
export { releaseOf } from "./apply/cluster-version.ts";
export { decodeCommand, isWrite } from "./apply/command.ts";
export { Membership, storedMembers } from "./apply/membership.ts";
export {
  keyEntryCheck,
  type LoggedRequest,
  logPlaceKeys,
  ownMetaKeys,
  restoredLog,
  restoreState,
} from "./apply/restore.ts";
export { storedHistory } from "./apply/stored-lineage.ts";
export { assert, InvariantViolation, unreachable } from "./assert.ts";
export type { AuthChange } from "./auth/change.ts";
export type { Credential } from "./auth/identity.ts";
export { indexOfToken } from "./auth/token-table.ts";
export { ByteWriter, bytesOfId } from "./bytes/byte-io.ts";
export { ByteSlab } from "./bytes/byte-slab.ts";
export {
  bytesOfText,
  compareBytes,
  emptyBytes,
  equalBytes,
  textOfBytes,
  utf8Decode,
  utf8Encode,
} from "./bytes/bytes.ts";
export { crc32c, crc32cWithSeed } from "./bytes/crc32c.ts";
export {
  authBounds,
  checkMemberConfig,
  defaultMemberConfig,
  type MemberConfig,
  memberConfigFields,
  retiredSettings,
} from "./config.ts";
export { type MemberCounts, ttlPowerMax } from "./counts.ts";
export { type CoveragePoint, coveragePoints } from "./coverage/points.ts";
export { reached } from "./coverage/reached.ts";
export { type Refusal, type RefusalName, refusals, rpcCodeNumbers } from "./errors.ts";
export * from "./ids.ts";
export { InflightMap } from "./inflight-map.ts";
export type { Input } from "./input.ts";
export { LargeMap } from "./large-map.ts";
export { decodeLease } from "./lease/lease-record.ts";
export type { Member } from "./member.ts";
export { memoryOfAnswer } from "./mvcc/answer-memory.ts";
export type { CompactionHash } from "./mvcc/hash.ts";
export { type KeyCensus, keyCensus } from "./mvcc/key-census.ts";
export { decodeKeyValue, StoredFields } from "./mvcc/key-value.ts";
export { isTombstone, mainRevisionOf, subRevisionOf } from "./mvcc/revision.ts";
export { hashOfStoredKeys } from "./mvcc/stored-hash.ts";
export { openAppliedView } from "./mvcc/unfinished.ts";
export type { LogOperation, MemberEvent, Output, Retention, StopCause } from "./output.ts";
export { decodePeerMessage, encodePeerMessage, type PeerCodecVersion, peerCodecVersion } from "./peer/codec.ts";
export { describeMessage } from "./peer/describe.ts";
export { type FieldVisitor, visitFields } from "./peer/fields.ts";
export type { PeerMessage } from "./peer/message.ts";
export {
  type Backend,
  type BackendInstall,
  type BackendReader,
  type BackendView,
  type Bucket,
  backendKeyBytesMax,
  buckets,
  type Checksum,
  type Random,
  type Visit,
} from "./ports.ts";
export { describeConfiguration, describeEntry } from "./raft/describe.ts";
export { blankHardState } from "./raft/hard-state.ts";
export type * from "./raft/message.ts";
export { Raft } from "./raft/raft.ts";
export type * from "./raft/ready.ts";
export { isDiskConfirmed } from "./raft/recovery/doubt.ts";
export { type HistoryRecord, refusalOfStart } from "./raft/recovery/history-record.ts";
export { nextIncarnation } from "./raft/recovery/next-incarnation.ts";
export type { DiskEvidence } from "./raft/recovery/recovery-state.ts";
export type * from "./request.ts";
export { versionOf } from "./server/member-identity.ts";
export { isReadOnlyTxn } from "./server/reads.ts";
export { finish, type Sliced } from "./sliced.ts";
export { type MemberStart, type MemberStarted, startMember } from "./start.ts";
export { BackendRepair } from "./storage/backend-repair.ts";
export { readLog } from "./storage/log-reader.ts";
export { parseSegmentName } from "./storage/log-record.ts";
export type { DoubtfulBytes } from "./storage/log-store.ts";
export { frameEnd, hasEmptySector } from "./storage/record.ts";
export { damagedRecordText, openRecord, recordChecksumBytes, sealRecord } from "./storage/record-checksum.ts";
export { installedAtName } from "./storage/snapshot.ts";
