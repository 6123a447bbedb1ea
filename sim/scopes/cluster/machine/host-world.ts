/*
 * The interfaces between a simulated machine and its world. Tests can use other worlds, and other members that
 * implement `SimMember`.
 */
import type {
  AlarmRecord,
  ClusterId,
  Input,
  Member,
  MemberConfig,
  MemberId,
  MemberRecord,
  MemberStart,
  Output,
  PeerMessage,
  Random,
  RefusalName,
  Reply,
  Retention,
  Role,
  StreamReply,
} from "../../../../core/index.ts";
import type { Schedule } from "../../../machine/schedule.ts";
import type { Watched } from "../../invariants.ts";

/** The part of a member that the simulator uses. */
export interface SimMember
  extends Watched,
    Pick<
      Member,
      | "alarms"
      | "members"
      | "clusterVersion"
      | "counts"
      | "isApplying"
      | "identity"
      | "compactRevision"
      | "compactedPhysically"
    > {
  isRemoved(memberId: MemberId): boolean;
  /** Whether a step without inputs would continue work. */
  readonly hasPostponed: boolean;
  stepAll(inputs: readonly Input[]): readonly Output[];
}
export type StartMember = (
  start: MemberStart,
) =>
  | { readonly ok: true; readonly member: SimMember; readonly outputs: readonly Output[] }
  | { readonly ok: false; readonly reason: string };

export type PasswordWork = Extract<Output, { readonly type: "hashPassword" | "checkPassword" }>;

/** What a machine needs from its world. `Host` is the class of the machines. */
export interface HostWorld<Host> {
  readonly schedule: Schedule;
  /** Simulated time now. */
  readonly timeUs: number;
  send(from: number, message: PeerMessage): void;
  replied(host: Host, requestId: number, reply: Reply): void;
  streamReplied(host: Host, streamId: number, reply: StreamReply): void;
  streamEnded(host: Host, streamId: number, refusal: RefusalName | undefined): void;
  /** The member needs a password hashed or compared. The world steps the member with the result later. */
  passwordGiven(host: Host, work: PasswordWork): void;
  roleChanged(host: Host, role: Role, term: number): void;
  alarmsChanged(host: Host, alarms: readonly AlarmRecord[]): void;
  compactedByItself(host: Host, revision: number, retention: Retention): void;
  /**
   * The member has started or made a step. Its outputs are not carried out yet.
   *
   * @param sole the step's only input, if the step did nothing else; see sole-work.ts
   */
  stepped(host: Host, inputs: readonly Input[], outputs: readonly Output[], sole?: Input): void;
  processStarted(host: Host): void;
  processEnded(host: Host, detail: string): void;
  /** The member stopped for good, because others told it that it was removed. */
  removedItself(host: Host): void;
  /** The member stopped itself, refused to start, or threw an error. */
  /** @param message the words of the member without values, if the rule alone does not tell failures apart */
  memberFailed(host: Host, rule: string, reason: string, message?: string): void;
}

export interface HostOptions<Host> {
  readonly slot: number;
  readonly name: string;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** The initial members of the cluster. */
  readonly members: readonly MemberRecord[];
  readonly config: MemberConfig;
  readonly clockOffsetMs: number;
  readonly clockDriftPpm: number;
  readonly syncMs: { readonly min: number; readonly max: number };
  readonly seed: number;
  readonly random: Random;
  readonly startMember: StartMember;
  readonly world: HostWorld<Host>;
}
