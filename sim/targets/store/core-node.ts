/*
 * A node of a store file that names a core.
 */
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import type { Launch } from "../../machine/process.ts";
import { windowed } from "../../machine/windowed-random.ts";
import { CoreDisk } from "../../node/cores/disk.ts";
import { CoreProcess, type Surroundings } from "../../node/cores/process.ts";
import { GuestNode } from "../../world/node.ts";
import type { Stage } from "../../world/stage.ts";
import { logLineOf } from "./node.ts";
import { ipOf } from "./preparation.ts";
import type { NodeStates } from "./states.ts";

export type CoreParts = Omit<Surroundings, "disk" | "streams" | "diskFaults" | "syncMs"> & {
  readonly states: NodeStates;
};

export class CoreNode extends GuestNode {
  declare process: CoreProcess | undefined;
  /** It reads no file of this computer. */
  readonly sources = [];
  readonly #disk = new CoreDisk();
  readonly #parts: CoreParts;
  readonly #streams: Surroundings["streams"];

  constructor(stage: Stage, planned: PlannedMember, parts: CoreParts) {
    super(stage, planned, { ip: ipOf(parts.id - 1), isOwn: () => false });
    this.#parts = parts;
    const streamOf = (use: string) => windowed(stage.random.fork(`${use}/${this.name}`), stage);
    this.#streams = { ofCore: streamOf("core"), ofSyncs: streamOf("syncs") };
  }

  protected launch(options: Launch): CoreProcess {
    const { diskFaults, plan } = this.stage;
    this.#parts.states.started(this.name, this.times);
    const [disk, streams] = [this.#disk, this.#streams];
    return new CoreProcess(options, { ...this.#parts, disk, streams, diskFaults, syncMs: plan.syncMs });
  }

  protected override describePowerLoss(random: Stage["random"]): string {
    return this.#disk.losePower(random);
  }

  protected read(line: string): void {
    this.stage.log(this.name, logLineOf(line));
  }
}
