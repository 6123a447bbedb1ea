/*
 * Checks that a follower forwards writes while it is in contact with its leader. Clients hide a follower that does not:
 * they time out and continue at another member.
 *
 * A follower is in contact while it answers each heartbeat in the same step, so none of its messages waits for the disk.
 */
import type { Input, MemberId, Output, PeerMessage } from "../../../../core/index.ts";
import type { WatchedProcess } from "./watched-process.ts";

/** A follower may delay writes, for example to send them together. The rule is broken beyond both limits. */
const heldWritesMax = 1;
const heldMsMax = 2_000;

const sends = (outputs: readonly Output[], type: PeerMessage["type"]): boolean =>
  outputs.some((output) => output.type === "sendMessage" && output.message.type === type);

export class HeldWrites {
  readonly #watched: WatchedProcess;
  readonly #lost: ReadonlySet<MemberId>;
  /** The term of the leader; undefined without contact. */
  #contactTerm: number | undefined;
  /** Writes accepted since the last one was forwarded, and ticks since the first of them. */
  #writes = 0;
  #ticks = 0;

  /** @param lost the members whose connection is lost; the caller keeps it up to date */
  constructor(watched: WatchedProcess, lost: ReadonlySet<MemberId>) {
    this.#watched = watched;
    this.#lost = lost;
  }

  afterStep(inputs: readonly Input[], outputs: readonly Output[]): void {
    const { member, config, fail } = this.#watched;
    const { leaderId, term, role } = member.raft;
    // A leader forwards nothing. When it follows again, the new term resets the counts.
    if (role === "leader") return;
    const input = inputs.length === 1 ? inputs[0] : undefined;
    const isHeartbeat = input?.type === "peerMessage" && input.message.type === "heartbeat";
    // With several inputs, the contact may have ended and begun again within the step.
    const isLed = leaderId !== undefined && (this.#lost.size === 0 || !this.#lost.has(leaderId)) && inputs.length <= 1;
    if (!isLed || term !== this.#contactTerm || (isHeartbeat && !sends(outputs, "heartbeatReply"))) {
      const isAnswered = isLed && isHeartbeat && input.message.from === leaderId && sends(outputs, "heartbeatReply");
      this.#contactTerm = isAnswered ? term : undefined;
      this.#writes = 0;
      return;
    }
    if (this.#writes === 0) this.#ticks = 0;
    if (input?.type === "tick") this.#ticks += 1;
    if (input?.type === "clientRequest" && isAcceptedWrite(input, outputs)) this.#writes += 1;
    if (this.#writes > 0 && sends(outputs, "propose")) this.#writes = 0;
    const heldMs = this.#ticks * config.tickMs;
    if (!isHeartbeat || this.#writes <= heldWritesMax || heldMs <= heldMsMax) return;
    fail(
      "writes-not-forwarded",
      `it answers its leader, but has forwarded none of ${this.#writes} writes in ${heldMs} ms`,
    );
  }
}

/** A request with a token does not count: it may wait until the member has applied the login. */
function isAcceptedWrite(
  { request, requestId, credential }: Extract<Input, { type: "clientRequest" }>,
  outputs: readonly Output[],
): boolean {
  const isWrite = request.type === "put" || request.type === "deleteRange" || request.type === "leaseGrant";
  return (
    isWrite &&
    credential === undefined &&
    !outputs.some((output) => output.type === "reply" && output.requestId === requestId)
  );
}
