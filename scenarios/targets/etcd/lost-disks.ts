/*
 * The faults by which a member loses state, in every world: an old copy of its disk, an empty disk, and a damaged log.
 * The world changes the files. An operator replaces a member that refuses its empty disk.
 */
import type { Random } from "../../../core/index.ts";
import type { Later } from "../../later.ts";
import type { Fault } from "../../plan/faults/faults.ts";
import { allAbilitiesOf } from "../../plan/faults/interrupt-faults.ts";
import type { PlannedMember } from "../../plan/plan.ts";
import { type DataFile, damageFile } from "../../run/faults/disk-damage.ts";
import { type FaultResult, skipped } from "../../run/faults/fault-effect.ts";
import type { Machines, OwnFaults } from "../../run/faults/machines.ts";
import { refusesEmptyDisk } from "../../run/process-exit.ts";
import { sleep, type Work } from "../../run/work.ts";
import { skipsSyncs } from "./member-settings.ts";
import type { EtcdOperator } from "./operator.ts";

/** What these faults ask of a world. All changes of files are durable. */
export interface MemberDisks extends Pick<Machines, "stateOf"> {
  readonly nowMs: () => number;
  readonly later: Later;
  copy(name: string, label: string): Work;
  /**
   * Kills the owner of the copy, and replaces its disk. Returns the owner, or undefined if there is no such copy.
   *
   * @param how `wholeDisk`: the member cannot tell from its files that they are a copy
   */
  restore(label: string, how: { readonly wholeDisk: boolean }): Work<string | undefined>;
  /** Kills the member, and deletes its data. */
  wipe(name: string): Work;
  /** Kills the member, and lets `change` work on the segments of its log. */
  changeLog<Result>(name: string, change: (segments: readonly DataFile[], random: Random) => Result): Work<Result>;
  hasLog(name: string): boolean;
  /** The end of the output of its last process. */
  lastLines(name: string): readonly string[];
  /** Sets whether the running process may refuse its empty disk. */
  expectRefusal(name: string, isExpected: boolean): void;
}

/** The directory of the log, below the data directory. */
export const logDirectory = "member/wal";

/** A member asks its peers for one second before it creates its log. A busy machine can take long to start it. */
const logCreatedWithinMs = 60_000;
const pollMs = 50;

/** Whether the fault is one of those that {@link LostDisks} makes. */
export const isOfLostDisk = (fault: Fault): boolean =>
  allAbilitiesOf(fault).some((ability) => ability === "oldDisk" || ability === "logDamage");

/** The members whose disks may have lost synced data until that time, by a flag or a fault. */
export const mayHaveLostState = (
  planned: readonly PlannedMember[],
  disks: LostDisks | undefined,
  atMs: number,
): readonly string[] => [...planned.filter(skipsSyncs).map(({ name }) => name), ...(disks?.lostUntil(atMs) ?? [])];

const made = (name: string, detail: string): FaultResult => ({ members: [name], detail });

/** The lost disks of one run. */
export class LostDisks {
  readonly faults: OwnFaults;
  readonly #disks: MemberDisks;
  readonly #operator: Pick<EtcdOperator, "replace" | "hasMajority"> | undefined;
  /** These members have neither created a log nor been replaced since they lost their disks. */
  readonly #wiped = new Set<string>();
  /** By label. A replaced member has a new id, so it would rightly exit on an older copy. */
  readonly #copies = new Map<string, { readonly owner: string; isObsolete?: true }>();
  /** By member: the time of its first loss. */
  readonly #lostAtMs = new Map<string, number>();

  /** @param operator undefined: the members lack etcd's API, so none is replaced */
  constructor(disks: MemberDisks, operator: Pick<EtcdOperator, "replace" | "hasMajority"> | undefined) {
    const [wiped, copies] = [this.#wiped, this.#copies];
    this.#disks = disks;
    this.#operator = operator;
    const lost = (name: string, detail: string): FaultResult => {
      if (!this.#lostAtMs.has(name)) this.#lostAtMs.set(name, disks.nowMs());
      return made(name, `killed, ${detail}`);
    };
    this.faults = {
      *copyDisk(name, { label }) {
        yield* disks.copy(name, label);
        copies.set(label, { owner: name });
        return made(name, `disk copied as "${label}"`);
      },
      *restoreDisk({ fault, label }) {
        if (copies.get(label)?.isObsolete)
          return skipped(`its member was replaced after the copy "${label}"; copy the disk again`);
        const owner = yield* disks.restore(label, { wholeDisk: fault === "rollBackDisk" });
        if (owner === undefined) return skipped(`no disk was copied as "${label}"`);
        return lost(owner, `disk replaced by "${label}"`);
      },
      *wipeDisk(name) {
        yield* disks.wipe(name);
        wiped.add(name);
        return lost(name, "its disk deleted");
      },
      *damageLog(name) {
        const done = yield* disks.changeLog(name, (segments, random) => damageFile(segments, "flippedBit", random));
        return done === undefined ? skipped("killed, but its log is empty", [name]) : lost(name, done);
      },
    };
  }

  /** The members whose state a fault has destroyed until that time. */
  lostUntil(atMs: number): readonly string[] {
    return [...this.#lostAtMs].flatMap(([name, lostAtMs]) => (lostAtMs <= atMs ? name : []));
  }

  /**
   * Replaces those of the started members that refuse their empty disks, and returns a remark on each. Only a healing
   * waits for a majority, because the next fault of the plan would be late.
   */
  *replaceWiped(started: readonly string[], { isHealing }: { readonly isHealing: boolean }): Work<readonly string[]> {
    const operator = this.#operator;
    if (operator === undefined) return [];
    const wiped = started.filter((name) => this.#wiped.has(name));
    const remarks: string[] = [];
    for (const name of wiped) this.#disks.expectRefusal(name, true);
    for (const name of wiped) {
      const refusal = `${name} refused to start on an empty disk`;
      const outcome = yield* this.#outcomeOfStart(name);
      // The check of crashes judges that end. The disk can still be empty at the next start.
      if (outcome === "endedOtherwise") continue;
      if (outcome === "runs") this.#wiped.delete(name);
      else if (!isHealing && !(yield* operator.hasMajority()))
        remarks.push(`${refusal}; without a majority it cannot be replaced yet`);
      else {
        const { skipped: hasFailed, detail } = yield* operator.replace(name);
        if (!hasFailed) this.#wiped.delete(name);
        for (const copy of this.#copies.values()) if (!hasFailed && copy.owner === name) copy.isObsolete = true;
        remarks.push(
          `${refusal} and ${hasFailed ? `could not be replaced (${detail})` : "was removed and added again"}`,
        );
      }
    }
    return remarks;
  }

  /** A member must end if a peer reports that the cluster knows it. Otherwise it creates a log, and recovers by itself. */
  *#outcomeOfStart(name: string): Work<"runs" | "refused" | "endedOtherwise"> {
    const disks = this.#disks;
    const untilMs = disks.nowMs() + logCreatedWithinMs;
    while (disks.stateOf(name) !== "down" && !disks.hasLog(name) && disks.nowMs() < untilMs)
      yield* sleep(disks.later, pollMs);
    if (disks.stateOf(name) === "down") return refusesEmptyDisk(disks.lastLines(name)) ? "refused" : "endedOtherwise";
    disks.expectRefusal(name, false);
    return "runs";
  }
}
