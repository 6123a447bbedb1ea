/*
 * Logs the events of a member with etcd's messages, because operators and their tools search for them. It does not act
 * on events. Some changes are not events of the core; they are detected by comparing state after each tick.
 */
import {
  type ClusterId,
  hexOf,
  type Member,
  type MemberEvent,
  type MemberId,
  type MemberRecord,
  type PeerMessage,
  unreachable,
} from "../../../core/index.ts";
import type { Log } from "./log.ts";

export interface EventLogOptions {
  readonly log: Log;
  readonly clusterId: ClusterId;
  readonly member: Pick<
    Member,
    "raft" | "members" | "clusterVersion" | "compactRevision" | "compactedPhysically" | "readCounts"
  > & {
    readonly counts: Pick<Member["counts"], "compactedEntries">;
  };
  readonly tickMs: number;
  readonly readRetryMs: number;
  readonly requestTimeoutMs: number;
  /** Quota of the backend; below 0: unlimited. */
  readonly quotaBytes: number;
  /** Whether the disk is full, as opposed to the quota. */
  readonly isDiskFull: () => boolean;
  readonly isConnected: (memberId: MemberId) => boolean;
}

type RoleChanged = Extract<MemberEvent, { readonly type: "roleChanged" }>;

const alarmNames = { none: "NONE", noSpace: "NOSPACE", corrupt: "CORRUPT" } as const;
const roleNames: { readonly [Role in RoleChanged["role"]]: string } = {
  follower: "follower",
  preCandidate: "pre-candidate",
  candidate: "candidate",
  leader: "leader",
};

export class EventLog {
  readonly #options: EventLogOptions;
  readonly #log: Log;
  readonly #own: string;
  #role: RoleChanged["role"] = "follower";
  #term: number;
  #leaderId: MemberId | undefined;
  #members: ReadonlyMap<MemberId, MemberRecord>;
  #alarms = "";
  #clusterVersion: string | undefined;
  #compactedEntries = 0;
  #compacted: number;
  #compacting: number;
  #reads = { slow: 0, failed: 0 };
  #tickedMs: number | undefined;
  /** When to warn next that this incarnation has not been published to the cluster; undefined: it has. */
  #publishDueMs: number | undefined = Number.NEGATIVE_INFINITY;
  /** When to warn next that there is no leader; undefined: there is one. */
  #noLeaderDueMs: number | undefined;

  constructor(options: EventLogOptions) {
    this.#options = options;
    this.#log = options.log;
    const { raft, members, compactedPhysically, clusterVersion } = options.member;
    this.#own = hexOf(raft.id);
    this.#term = raft.term;
    this.#members = byId(members);
    this.#compacted = compactedPhysically;
    this.#compacting = compactedPhysically;
    this.#clusterVersion = clusterVersion;
  }

  write(event: MemberEvent): void {
    const log = this.#log;
    switch (event.type) {
      case "roleChanged":
        this.#logRole(event);
        break;
      case "leaderChanged":
        this.#logLeader(event.leaderId, event.term);
        break;
      case "published":
        this.#publishDueMs = undefined;
        log.info("published local member to cluster through raft", {
          "local-member-id": this.#own,
          "cluster-id": hexOf(this.#options.clusterId),
        });
        break;
      case "membersChanged":
        this.#logMembers();
        break;
      case "snapshotInstalled":
        log.info("applied snapshot", { "incoming-leader-snapshot-index": event.index });
        break;
      case "logCompacted":
        log.info("compacted Raft logs", { "compact-index": event.firstIndex });
        break;
      case "protocolViolation":
        log.error(`dropped a message from a peer that ${event.what}; check the disk and the version of that member`, {
          "remote-peer-id": hexOf(event.from),
        });
        break;
      case "alarmsChanged":
        this.#logAlarms(event.alarms);
        break;
      case "autoCompaction": {
        const { revision, retention } = event;
        const kept =
          retention.mode === "revision"
            ? { "revision-compaction-retention": retention.revisions }
            : { "compact-period": `${retention.periodMs / 1_000}s` };
        log.info(`starting auto ${retention.mode} compaction`, { revision, ...kept });
        break;
      }
      case "log":
        log[event.level](event.text, event.fields);
        break;
      default:
        unreachable(event);
    }
  }

  /** Logs the start of a snapshot transfer, at both ends. */
  sent(message: PeerMessage): void {
    if (message.type === "snapshotChunk" && message.chunk === 0) {
      const fields = { "snapshot-index": message.snapshotIndex, "remote-peer-id": hexOf(message.to) };
      this.#log.info("sending database snapshot", fields);
    } else if (message.type === "snapshotChunkReply" && message.nextChunk === 1) {
      this.#log.info("receiving database snapshot", { "remote-snapshot-sender-id": hexOf(message.to) });
    }
  }

  /**
   * Call after each tick.
   *
   * @param nowMs monotonic time
   */
  afterTick(nowMs: number): void {
    const { member, tickMs } = this.#options;
    if (this.#tickedMs !== undefined) this.#logLateness(nowMs - this.#tickedMs - 2 * tickMs);
    this.#tickedMs = nowMs;
    if (member.clusterVersion !== this.#clusterVersion) this.#logVersion(member.clusterVersion);
    if (member.compactRevision > this.#compacting) {
      this.#compacting = member.compactRevision;
      this.#log.info("starting scheduled compaction", { "compact-revision": this.#compacting });
    }
    if (member.compactedPhysically !== this.#compacted) {
      this.#compacted = member.compactedPhysically;
      const removed = member.counts.compactedEntries - this.#compactedEntries;
      this.#compactedEntries += removed;
      this.#log.info("finished scheduled compaction", {
        "compact-revision": this.#compacted,
        "number-of-keys-compacted": removed,
      });
    }
    this.#logReads(member.readCounts);
    if (this.#publishDueMs !== undefined && nowMs >= this.#publishDueMs) this.#logUnpublished(nowMs);
    if (this.#leaderId === undefined) this.#logNoLeader(nowMs);
    else this.#noLeaderDueMs = undefined;
  }

  /** Names the voters that are missing for an election, once in each request timeout. */
  #logNoLeader(nowMs: number): void {
    const { member, requestTimeoutMs, isConnected } = this.#options;
    this.#noLeaderDueMs ??= nowMs + requestTimeoutMs;
    if (nowMs < this.#noLeaderDueMs) return;
    this.#noLeaderDueMs = nowMs + requestTimeoutMs;
    const voters = member.members.filter(({ isLearner }) => !isLearner);
    const missing = voters.filter(({ memberId }) => memberId !== member.raft.id && !isConnected(memberId));
    if (missing.length === 0) return;
    this.#log.warn(`no leader: ${voters.length - missing.length} of ${voters.length} members reachable`, {
      "unreachable-peer-urls": missing.flatMap(({ peerUrls }) => peerUrls),
    });
  }

  /** Explains why no client is served yet: calls wait until the member is published. */
  #logUnpublished(nowMs: number): void {
    const { requestTimeoutMs } = this.#options;
    if (this.#publishDueMs !== Number.NEGATIVE_INFINITY) {
      this.#log.warn("failed to publish local member to cluster through raft", {
        "local-member-id": this.#own,
        "publish-timeout": `${requestTimeoutMs / 1_000}s`,
        error: this.#leaderId === undefined ? "etcdserver: no leader" : "etcdserver: request timed out",
      });
    }
    this.#publishDueMs = nowMs + requestTimeoutMs;
  }

  /** The counts start at 0 with each incarnation and only grow. */
  #logReads({ slow, failed }: { readonly slow: number; readonly failed: number }): void {
    const { readRetryMs, requestTimeoutMs } = this.#options;
    if (slow > this.#reads.slow) {
      this.#log.warn("waiting for ReadIndex response took too long, retrying", {
        "retry-timeout": `${readRetryMs}ms`,
      });
    }
    if (failed > this.#reads.failed) {
      this.#log.warn("timed out waiting for read index response (local node might have slow network)", {
        timeout: `${requestTimeoutMs / 1_000}s`,
      });
    }
    this.#reads = { slow, failed };
  }

  // ---- raft ------------------------------------------------------------------------------------------------------

  #logRole({ role, term }: RoleChanged): void {
    const raft = (text: string): void => this.#log.info(`${this.#own} ${text}`, { logger: "raft" });
    const stoodForElection = role === "preCandidate" || (role === "candidate" && this.#role !== "preCandidate");
    if (stoodForElection) raft(`is starting a new election at term ${this.#term}`);
    // The term is unchanged, so no other member deposed this leader: it lost contact to a quorum, unless it was
    // removed.
    const { raft: own, members } = this.#options.member;
    const belongs = members.some(({ memberId }) => memberId === own.id);
    if (belongs && this.#role === "leader" && role === "follower" && term === this.#term) {
      this.#log.warn(`${this.#own} stepped down to follower since quorum is not active`, { logger: "raft" });
    }
    raft(`became ${roleNames[role]} at term ${term}`);
    this.#role = role;
    this.#term = term;
  }

  #logLeader(leaderId: MemberId | undefined, term: number): void {
    const previous = this.#leaderId;
    if (leaderId === previous) return;
    this.#leaderId = leaderId;
    const text =
      leaderId === undefined
        ? `lost leader ${previous === undefined ? "" : hexOf(previous)} at term ${term}`
        : previous === undefined
          ? `elected leader ${hexOf(leaderId)} at term ${term}`
          : `changed leader from ${hexOf(previous)} to ${hexOf(leaderId)} at term ${term}`;
    this.#log.info(`raft.node: ${this.#own} ${text}`, { logger: "raft" });
  }

  #logLateness(lateMs: number): void {
    const { member, tickMs } = this.#options;
    if (lateMs <= 0 || member.raft.role !== "leader" || member.members.length < 2) return;
    this.#log.warn(
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
      {
        "heartbeat-interval": `${tickMs}ms`,
        "expected-duration": `${2 * tickMs}ms`,
        "exceeded-duration": `${lateMs.toFixed(3)}ms`,
      },
    );
  }

  // ---- the cluster -----------------------------------------------------------------------------------------------

  #logMembers(): void {
    const { member, clusterId } = this.#options;
    const before = this.#members;
    this.#members = byId(member.members);
    const common = { "cluster-id": hexOf(clusterId), "local-member-id": this.#own };
    for (const [memberId, { peerUrls, isLearner }] of this.#members) {
      const old = before.get(memberId);
      const id = hexOf(memberId);
      if (old === undefined) {
        this.#log.info("added member", { ...common, "added-peer-id": id, "added-peer-peer-urls": peerUrls });
      } else if (old.isLearner && !isLearner) {
        this.#log.info("promote member", { ...common, "promoted-member-id": id });
      } else if (old.peerUrls.join() !== peerUrls.join()) {
        this.#log.info("updated member", {
          ...common,
          "updated-remote-peer-id": id,
          "updated-remote-peer-urls": peerUrls,
        });
      }
    }
    for (const [memberId, { peerUrls }] of before) {
      if (this.#members.has(memberId)) continue;
      this.#log.info("removed member", {
        ...common,
        "removed-remote-peer-id": hexOf(memberId),
        "removed-remote-peer-urls": peerUrls,
      });
    }
  }

  #logVersion(version: string | undefined): void {
    const before = this.#clusterVersion;
    this.#clusterVersion = version;
    if (version === undefined) return;
    const short = shortVersion(version);
    const common = { "cluster-id": hexOf(this.#options.clusterId), "local-member-id": this.#own };
    if (before === undefined) this.#log.info("set initial cluster version", { ...common, "cluster-version": short });
    else this.#log.info("updated cluster version", { ...common, from: shortVersion(before), to: short });
    this.#log.info("enabled capabilities for version", { "cluster-version": short });
  }

  #logAlarms(alarms: Extract<MemberEvent, { readonly type: "alarmsChanged" }>["alarms"]): void {
    const texts = alarms.map(({ memberId, alarm }) => `${hexOf(memberId)} ${alarmNames[alarm]}`);
    const ownText = `${this.#own} NOSPACE`;
    const { quotaBytes, isDiskFull } = this.#options;
    if (texts.includes(ownText) && !this.#alarms.includes(ownText)) {
      if (isDiskFull()) this.#log.warn("the disk is full; raising alarm");
      else this.#log.warn("message exceeded backend quota; raising alarm", { "quota-size-bytes": quotaBytes });
    }
    this.#alarms = texts.join(", ");
    this.#log.warn("alarms changed", { alarms: this.#alarms });
  }
}

const byId = (members: readonly MemberRecord[]): ReadonlyMap<MemberId, MemberRecord> =>
  new Map(members.map((record) => [record.memberId, record]));

/** 3.6.0 → 3.6 */
const shortVersion = (version: string): string => version.split(".").slice(0, 2).join(".");
