/*
 * Faults that take durable state from a member: an old copy of its disk, an empty disk, and a damaged log. A fault is
 * ignored if it is known in advance to exceed the limits in core/raft/recovery/README.md.
 */

import { fail } from "../failure.ts";
import { hasQuorum, isListed, isSoleVoter } from "../member/configuration.ts";
import { Disk } from "../member/disk.ts";
import { applyEntry, type MachineState, sharedStateOf } from "../member/machine.ts";
import type { Member } from "../member/member.ts";
import type { RaftCluster } from "./cluster.ts";

/** Recovery tolerates that one other member loses its registration. */
const losersMax = 2;

export class DiskFaults {
  readonly #cluster: RaftCluster;
  readonly #copies: { readonly member: Member; readonly disk: Disk }[] = [];

  constructor(cluster: RaftCluster) {
    this.#cluster = cluster;
  }

  copy(member: Member): void {
    if (member.ownHistory !== undefined) {
      this.#move(member);
      return;
    }
    if (!member.disk.isCertain) return;
    const disk = member.disk.copy();
    disk.losePower(0, undefined);
    // A world may commit the backend at any time. Without that, the copy of an added member would seldom list it.
    if (
      member.process !== undefined &&
      member.disk.unfinished.length + member.batchedInputs === 0 &&
      member.slot >= this.#cluster.setup.voters
    )
      disk.backend = member.process.backend.image;
    this.#copies.push({ member, disk });
    this.#cluster.tracer?.line(`the disk of ${member.name} is copied: ${disk.log.describe()}`, { kind: "fault" });
  }

  /**
   * @param back number of newer copies to pass over
   * @param what restored files look like copies; those of a whole disk do not
   */
  restore(member: Member, back: number, what: "files" | "whole disk"): void {
    if (member.ownHistory !== undefined && what === "files") {
      this.#move(member);
      return;
    }
    const copies = this.#copies.filter((copy) => copy.member === member);
    const copy = copies[Math.max(0, copies.length - 1 - back)];
    if (copy === undefined) return;
    const disk = copy.disk.copy();
    disk.evidence = what === "files" || disk.evidence === "copied" ? "copied" : "unknown";
    this.#replace(member, disk);
  }

  wipe(member: Member): void {
    this.#replace(member, new Disk(this.#cluster.initialState, this.#cluster.setup.logFormat));
  }

  damage(member: Member, seed: number): void {
    const { disk } = member;
    if (!this.#cluster.setup.logFormat || !this.#mayLose(member, disk)) return;
    // Core refuses to start a sole voter from a damaged log.
    if (disk.backend.state.configuration.voters.length === 1) return;
    this.#cluster.crash(member, 0);
    this.#cluster.tracer?.line(`a bit flips in the log of ${member.name}`, { kind: "fault" });
    disk.damage(seed);
    member.recordLoss();
    this.#cluster.history.ledger.hasLoss = true;
  }

  /** Checks what a start would read after a power loss or a flipped bit. It uses a copy, so the member is not affected. */
  probe(member: Member, fault: "power loss" | "flipped bit", seed: number): void {
    const { setup, config, history, tracer } = this.#cluster;
    if (!setup.logFormat || member.ownHistory !== undefined || history.limit !== undefined) return;
    tracer?.line(`a copy of the disk of ${member.name} is read after a ${fault}`, { kind: "fault" });
    const disk = member.disk.copy();
    if (fault === "power loss") disk.losePower(seed, member.process?.backend.image);
    else disk.damage(seed);
    disk.open(member, config);
    const { commitIndex } = disk.log.hardState;
    if (!disk.holds(commitIndex, history.committedTerms[commitIndex])) {
      fail("log-commits-too-much", member, `would start with commit index ${commitIndex} and ${disk.log.describe()}`);
    }
  }

  /** Moves the files of a restored sole voter by a copy. It loses nothing, but the copy may hide the restore. */
  #move(member: Member): void {
    this.#cluster.crash(member, 0);
    this.#cluster.tracer?.line(`the files of ${member.name} are moved by a copy`, { kind: "fault" });
    member.disk.evidence = "copied";
  }

  #replace(member: Member, disk: Disk): void {
    const cluster = this.#cluster;
    if (!this.#mayLose(member, disk)) return;
    if (startsAsSoleVoter(member, disk)) {
      if (disk.lastIndex === 0 || !this.#canContinueWithout(member)) return;
      // A member that restarted with the configuration from before its promotion would follow the sole voter.
      for (const other of cluster.members) other.disk.backend = other.process?.backend.image ?? other.disk.backend;
      // The original may have lost the end of its log in a crash, after the copy was made.
      const sharedIndex = sharedStateOf(stateOfDisk(disk), cluster.history.state).index;
      member.ownHistory = {
        lastWrite: undefined,
        mayHaveWritten: disk.log.entries.some(({ kind, index }) => kind !== "empty" && index > sharedIndex),
        sharedIndex,
        restoredIndex: disk.lastIndex,
        installedAt: disk.backend.installedAt,
      };
    }
    cluster.crash(member, 0);
    cluster.tracer?.line(`the disk of ${member.name} is replaced: ${disk.log.describe()}`, { kind: "fault" });
    member.isUnaware ||= !disk.log.endsLike(member.disk.log) || disk.lastIndex !== member.disk.lastIndex;
    // A disk in doubt may lack state, and only its evidence says so.
    member.isUnaware ||= member.disk.evidence === "copied";
    member.recordLoss();
    this.#cluster.history.ledger.hasLoss = true;
    member.disk = disk;
  }

  #mayLose(member: Member, disk: Disk): boolean {
    const { setup, members, history } = this.#cluster;
    return (
      setup.recovery &&
      history.limit === undefined &&
      !member.hasDiverged &&
      history.soleCommitter !== member &&
      members.every(({ ownHistory }) => ownHistory === undefined) &&
      members.filter((other) => other !== member && other.hasLostState).length < losersMax &&
      !isSoleVoter(history.state.configuration, member.id) &&
      // A member that is not in its own configuration is taken for a new one.
      isListed(disk.backend.state.configuration, member.id)
    );
  }

  /** Whether the other members are a quorum, and all of them have applied the current configuration. */
  #canContinueWithout(member: Member): boolean {
    const { members, history } = this.#cluster;
    const { configuration, removed } = history.state;
    const isCurrent = (other: Member): boolean =>
      !other.hasLostState &&
      other.state.index >= history.configurationIndex &&
      other.batchedInputs === 0 &&
      other.disk.unfinished.length === 0;
    return (
      removed.length === 0 &&
      // Of two sole voters, either may be the one that stops.
      configuration.voters.length > 1 &&
      hasQuorum(configuration, (id) => id !== member.id) &&
      members.every((other) => !isListed(configuration, other.id) || isCurrent(other))
    );
  }
}

/** The state after all entries on the disk. */
const stateOfDisk = ({ log, backend }: Disk): MachineState =>
  log.entries.filter(({ index }) => index > backend.state.index).reduce(applyEntry, backend.state);

/** Whether the member is the sole voter in the backend, and no entry of the log changes that. */
function startsAsSoleVoter({ id }: Member, disk: Disk): boolean {
  let { state } = disk.backend;
  while (isSoleVoter(state.configuration, id)) {
    const entry = disk.log.entryAt(state.index + 1);
    if (entry === undefined) return true;
    state = applyEntry(state, entry);
  }
  return false;
}
