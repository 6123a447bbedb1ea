/*
 * The files that all machines of a run share, and that no fault reaches.
 */

import { StringDecoder } from "node:string_decoder";
import { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import { commandsIn } from "../../../scenarios/plan/plan.ts";
import { type HistoryFile, historyName } from "../../../scenarios/targets/folder/history/lines.ts";
import { stopFaultsScript } from "../../../scenarios/targets/folder/run/folder-run.ts";
import { stopFaultsPath } from "../../../scenarios/targets/folder/variables.ts";
import { DiskEntry, Volume } from "../../linux/files/disk-files.ts";
import type { FileSystem } from "../../linux/files/file-system.ts";
import { Clock, firstWallUs } from "../../machine/clock.ts";
import { Disk } from "../../machine/disk.ts";
import type { Stage } from "../../world/stage.ts";

const device = 9;

/** Its calls take no time. @param base the disk whose files it shows */
export function faultlessDisk({ timeline, random, plan }: Stage, name: string, base?: Disk): Disk {
  const faults = new CallFaults(timeline.later, () => undefined);
  const clock = new Clock(timeline);
  const { wallMs } = commandsIn(plan);
  if (wallMs !== undefined) clock.jump(wallMs - firstWallUs / 1_000);
  const hazards = base && plan.hazards?.filter((it) => it === "hashedListings");
  return new Disk({
    timeline,
    clock,
    name,
    faults,
    syncMs: { min: 0, max: 0 },
    random: random.fork(name),
    base,
    hazards,
  });
}

/** Has /notes, and the program that stops the faults. */
export class Notes extends Volume {
  readonly directory = this.disk.tree.newDirectory(0o777);
  readonly #script = this.disk.tree.newFile(0o555);
  readonly historyFile: HistoryFile = {
    seesWrites: true,
    decoder: new StringDecoder(),
    readFrom: (offset) => {
      const node = this.directory.entries.get(historyName);
      const hasMore = node?.type === "file" && node.content.size > offset;
      return hasMore ? node.content.read(offset, node.content.size - offset) : new Uint8Array();
    },
  };

  constructor(stage: Stage) {
    super(faultlessDisk(stage, "notes"), device, [{ path: "/", device, isReadOnly: false, ignoresOwners: true }]);
    const { tree } = this.disk;
    tree.add({ directory: tree.root, name: "notes" }, this.directory);
    tree.add({ directory: tree.root, name: "stop-faults" }, this.#script);
    tree.write(this.#script, 0, Buffer.from(stopFaultsScript));
  }

  mountIn(files: FileSystem): void {
    files.mount("/notes", () => new DiskEntry(this, this.directory));
    files.mount(stopFaultsPath, () => new DiskEntry(this, this.#script));
  }
}
