/*
 * The applied state of a process, in the form that core's snapshot sender and receiver need. A snapshot consists of
 * numbered rows. Each row contains the number of the snapshot, so a missing row, or one of another snapshot, is detected.
 */

import type { BackendInstall, BackendView, Lineage, LogIndex, Term } from "../../../../core/raft-only.ts";
import { fail, type Named } from "../failure.ts";
import { decodeNumber, encodeNumber, type MachineState } from "./machine.ts";

/** Varies, so that snapshots have different numbers of chunks. */
const rowsOf = ({ index }: MachineState): number => 1 + (index % 12);

export class StateBackend {
  state: MachineState;
  /** Index of the last installed snapshot; 0: none. */
  installedAt: LogIndex;
  readonly #owner: Named;
  readonly #snapshots: MachineState[];

  /** @param snapshots all snapshots of the run, by number */
  constructor(owner: Named, { state, installedAt }: BackendImage, snapshots: MachineState[]) {
    this.state = state;
    this.installedAt = installedAt;
    this.#owner = owner;
    this.#snapshots = snapshots;
  }

  get image(): BackendImage {
    return { state: this.state, installedAt: this.installedAt };
  }
  get appliedIndex(): LogIndex {
    return this.state.index;
  }
  get appliedTerm(): Term {
    return this.state.term;
  }
  get lineage(): Lineage {
    return this.state.lineage;
  }
  get membership(): MachineState {
    return this.state;
  }

  reload(): void {
    // Nothing is cached.
  }

  openView(): BackendView {
    const rows = rowsOf(this.state);
    const value = encodeNumber(this.#snapshots.push(this.state) - 1, 7);
    const scan: BackendView["scan"] = (bucket, { from }, visit) => {
      if (bucket !== "key") return;
      for (let row = from[0] ?? 0; row < rows; row++) if (!visit(encodeNumber(row, 1), value)) return;
    };
    return { get: () => undefined, scan, scanLent: scan, close: () => undefined };
  }

  beginInstall(): BackendInstall {
    const rows = new Map<number, number>();
    return {
      put: (bucket, key, value) => {
        if (bucket === "key") rows.set(decodeNumber(key), decodeNumber(value));
      },
      finish: () => {
        const numbers = [...rows.values()];
        const state = this.#snapshots[numbers[0] ?? -1];
        if (state === undefined || rows.size !== rowsOf(state) || new Set(numbers).size > 1) {
          fail("snapshot-differs", this.#owner, `installs rows [${[...rows.keys()]}] of the snapshots [${numbers}]`);
        }
        this.state = state;
        this.installedAt = state.index;
      },
      abort: () => rows.clear(),
    };
  }
}

/** The content of a backend at one moment. */
export interface BackendImage {
  readonly state: MachineState;
  readonly installedAt: LogIndex;
}
