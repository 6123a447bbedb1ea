/*
 * Handles commands that other members forward to this leader. If the leader does not append one, it tells the member
 * that forwarded it, so that the client learns at once that its request had no effect.
 */

import { decodeCommand, isCommand } from "../apply/command.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import type { MemberId } from "../ids.ts";
import type { PeerMessage } from "../peer/message.ts";
import type { ForwardedConfiguration } from "../raft/message.ts";
import type { Raft } from "../raft/raft.ts";
import type { Outbox } from "./outbox.ts";
import type { PeerLinks } from "./peer-links.ts";
import { refusalOfPromote, refusalOfPromotions } from "./requests/cluster.ts";

export interface Forwarding {
  readonly memberId: MemberId;
  readonly raft: Raft;
  readonly links: PeerLinks;
  readonly machine: StateMachine;
  readonly config: Pick<MemberConfig, "strictReconfig">;
  readonly outbox: Outbox;
}

export class ForwardedProposals {
  readonly #forwarding: Forwarding;

  constructor(forwarding: Forwarding) {
    this.#forwarding = forwarding;
  }

  /**
   * Returns why no correct member can have sent this message, or undefined. In the log, such a command would stop every
   * member permanently.
   */
  impossibility(message: PeerMessage): string | undefined {
    if (this.#forwarding.raft.role !== "leader") return undefined;
    const isSound =
      message.type === "propose"
        ? message.commands.every(isCommand)
        : message.type !== "proposeConfiguration" || isCommand(message.command);
    return isSound ? undefined : "forwards what is no command";
  }

  /**
   * Refuses to promote a learner that has not caught up. Only the leader can check this, because only it knows the
   * learner's progress.
   */
  refusesConfiguration(message: ForwardedConfiguration): boolean {
    const { raft } = this.#forwarding;
    if (raft.role !== "leader" || message.term !== raft.term) return false;
    const refusal = this.refusalOfPromotion(message.command);
    if (refusal === undefined) return false;
    reached("membership/forwarded-promotion-refused");
    this.refuse(message.command, refusal);
    return true;
  }

  refuse(command: Uint8Array, refusal: RefusalName): void {
    const { origin, incarnation, sequence } = decodeCommand(command).id;
    const { memberId: from, outbox } = this.#forwarding;
    outbox.send({ type: "proposalRefused", from, to: origin, incarnation, proposal: sequence, refusal });
  }

  /** Returns why this leader must not append the command now; undefined also if it promotes no learner. */
  refusalOfPromotion(command: Uint8Array): RefusalName | undefined {
    const { request } = decodeCommand(command);
    const { raft, links, machine, config } = this.#forwarding;
    if (request.type === "memberReconfigure") return refusalOfPromotions(request, { raft, links });
    if (request.type !== "memberPromote") return undefined;
    const { records } = machine.membership;
    return refusalOfPromote(request.memberId, { raft, links, records, isStrict: config.strictReconfig });
  }
}
