/*
 * Disks that are ordinary directories, or small file systems that can be filled. All other faults use the fault points
 * of Faultline's own member, and a power loss trusts that member's record of what it synced.
 */
import { existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Random } from "../../../core/index.ts";
import type { DiskUse } from "../../../scenarios/disk/disk-use.ts";
import { noSpaceLine } from "../../../scenarios/run/logs/crash-log.ts";
import { unlessGone } from "../../cluster/process/process-tree.ts";
import { readDurableRecord } from "../../member/disk/durable-record.ts";
import { durableRecordOf, effectFileOf } from "../../member/disk/fault-points.ts";
import type { Disks } from "./disks.ts";
import type { FaultPointFiles } from "./fault-point-files.ts";
import { losePower } from "./power-loss.ts";
import { SmallDisks } from "./small-disk.ts";

export class PlainDisks implements Disks {
  readonly #directory: string;
  readonly #points: FaultPointFiles;
  readonly #small: SmallDisks | undefined;
  readonly #dataDirs = new Map<string, string>();

  /** @param options.areSmall only in the drill's own mount namespace */
  constructor(options: { readonly directory: string; readonly points: FaultPointFiles; readonly areSmall: boolean }) {
    this.#directory = options.directory;
    this.#points = options.points;
    this.#small = options.areSmall ? new SmallDisks(options.directory) : undefined;
  }

  async create(name: string): Promise<string> {
    const dataDir = (await this.#small?.mount(name)) ?? join(this.#directory, name);
    this.#dataDirs.set(name, dataDir);
    return dataDir;
  }

  /** No call of a member waits for the drill. */
  beforeStart = (): Promise<void> => Promise.resolve();
  afterKill = (): Promise<void> => Promise.resolve();
  access = <Result>(_name: string, work: () => Promise<Result>): Promise<Result> => work();

  async slowSyncs(name: string, byMs: number): Promise<void> {
    if (byMs === 0) this.#points.clear(name, ["slow-sync"]);
    else this.#points.set(name, "slow-sync", byMs);
  }

  async failSyncs(name: string, { persistent }: { readonly persistent: boolean }): Promise<void> {
    this.#points.set(name, persistent ? "fail-sync" : "fail-sync-once");
  }

  async fill(name: string): Promise<string> {
    if (this.#small !== undefined)
      return `its disk is full: the last ${await this.#small.fill(name)} bytes were written`;
    this.#points.set(name, "no-room");
    return "its disk reports that it is full";
  }

  async free(name: string): Promise<void> {
    this.#small?.free(name);
    this.#points.clear(name, ["no-room"]);
  }

  async repair(name: string): Promise<void> {
    await this.free(name);
    this.#points.clear(name, ["fail-sync", "slow-sync"]);
  }

  async holdSyncs(name: string): Promise<void> {
    this.#points.set(name, "hold-sync");
  }

  async losePower(name: string, random: Random): Promise<string> {
    this.#points.clear(name, ["hold-sync"]);
    const dataDir = this.#dataDirs.get(name);
    const durable = readDurableRecord(durableRecordOf(this.#points.fileOf(name)));
    if (dataDir === undefined || durable === undefined) return "it had not yet opened its log";
    return losePower(dataDir, durable, random);
  }

  replaced(name: string): void {
    rmSync(durableRecordOf(this.#points.fileOf(name)), { force: true });
  }

  async useOf(name: string): Promise<DiskUse> {
    const dataDir = this.#dataDirs.get(name);
    return {
      changedAtMs: dataDir === undefined || !existsSync(dataDir) ? undefined : newestBelow(dataDir),
      delayedAtMs: modifiedAtMs(effectFileOf(this.#points.fileOf(name), "delayed")),
      failedAtMs: this.failedAtMs(name, []),
    };
  }

  failedAtMs(name: string, log: readonly string[]): number | undefined {
    const atPointMs = modifiedAtMs(effectFileOf(this.#points.fileOf(name), "failed"));
    // The kernel refuses the calls of a small disk. The last one came at the latest when it got space again.
    const isRefused = log.some((line) => noSpaceLine.test(line));
    const refusedMs = isRefused ? this.#small?.fullUntilMs(name) : undefined;
    return refusedMs === undefined ? atPointMs : Math.max(refusedMs, atPointMs ?? 0);
  }

  async close(): Promise<void> {
    await this.#small?.close();
  }
}

const modifiedAtMs = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs;

/** The member removes files meanwhile. */
function newestBelow(directory: string): number {
  const names = unlessGone(() => readdirSync(directory, { recursive: true, encoding: "utf8" })) ?? [];
  return ["", ...names].reduce((newest, name) => Math.max(newest, modifiedAtMs(join(directory, name)) ?? 0), 0);
}
