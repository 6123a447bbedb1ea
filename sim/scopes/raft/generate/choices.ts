/*
 * Random choices of members, messages and changes that fit the current state of a cluster. They never change the cluster.
 */

import type { Random } from "../../../../core/raft-only.ts";
import { oneOf, someOf, withProbability } from "../../../../scenarios/random-values.ts";
import { slotOfName } from "../member/configuration.ts";
import { possibleChanges } from "../member/machine.ts";
import type { Member } from "../member/member.ts";
import type { MessageStep, RaftStep } from "../plan/step.ts";
import type { RaftCluster } from "../world/cluster.ts";

export class Choices {
  readonly cluster: RaftCluster;
  readonly random: Random;
  /** Each link delivers its messages in order. */
  readonly #isOrdered: boolean;
  readonly #commandBytesMax: number;

  constructor(cluster: RaftCluster, random: Random) {
    this.cluster = cluster;
    this.random = random;
    this.#isOrdered = withProbability(random, 35);
    this.#commandBytesMax = oneOf(random, [4, 4, 60]);
  }

  /** An integer in [0, bound). Faster than `Random.below`, and uniform enough for small bounds. */
  below(bound: number): number {
    return (this.random.nextUint32() >>> 2) % bound;
  }

  /** A member that meets the condition; undefined if none does. */
  find(condition: (member: Member) => boolean): Member | undefined {
    const { members } = this.cluster;
    let found: Member | undefined;
    let count = 0;
    for (const member of members) if (condition(member) && (++count === 1 || this.below(count) === 0)) found = member;
    return found;
  }

  /** A running member other than that one; n1 if there is none. */
  running(except?: string): string {
    return this.find(({ process, name }) => process !== undefined && name !== except)?.name ?? "n1";
  }

  /** A member that leads or believes so, if there is one. */
  leading(): string {
    return this.find(({ isLeader }) => isLeader)?.name ?? this.running();
  }

  oftenLeading(): string {
    return this.below(2) === 0 ? this.leading() : this.running();
  }

  /** The seed of a power loss or of damage. */
  seed(): number {
    return this.below(4) === 0 ? 0 : this.below(10_000);
  }

  message(step: MessageStep["step"]): RaftStep | undefined {
    const { inFlight, delivered } = this.cluster.network;
    const list = step === "redeliver" ? delivered : inFlight;
    const chosen = list.length === 0 ? undefined : list[this.below(list.length)];
    if (chosen === undefined) return undefined;
    const { from, to } = chosen;
    let skip = 0;
    for (const envelope of list) {
      if (envelope.from !== from || envelope.to !== to) continue;
      if (envelope === chosen || (this.#isOrdered && step !== "redeliver"))
        return { step, type: envelope.type, from: from.name, to: to.name, skip };
      if (envelope.type === chosen.type) skip += 1;
    }
    return undefined;
  }

  /** Half of the restored members can tell from their files that the disk is a copy. */
  restore(member: string, back = 0): RaftStep {
    return { step: this.below(2) === 0 ? "restoreDisk" : "restoreFiles", member, back };
  }

  write(member: string): Extract<RaftStep, { step: "write" }> {
    return { step: "write", member, commands: 1 + this.below(3), sizeBytes: 4 + this.below(this.#commandBytesMax - 3) };
  }

  change(member: string): RaftStep {
    const { members, history } = this.cluster;
    const { configuration } = members[slotOfName(member)]?.state ?? history.state;
    const changes = someOf(this.random, members, oneOf(this.random, [1, 1, 2, 3])).map(({ id, name }) => ({
      change: oneOf(this.random, possibleChanges(configuration, id)),
      member: name,
    }));
    return { step: "change", member, changes };
  }
}
