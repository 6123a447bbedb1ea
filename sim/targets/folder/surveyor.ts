/*
 * Answers what the search of a folder without services asks of a run: which states its crashes would leave, and what its
 * checks look at.
 */

import { type CrashStates, crashStatesOf } from "../../../scenarios/disk/crash-states.ts";
import { ImageBase } from "../../../scenarios/disk/image-base.ts";
import { losesNothing } from "../../../scenarios/plan/crash-state.ts";
import type { PointFault } from "../../../scenarios/plan/folder-plan.ts";
import type { Point } from "../../../scenarios/targets/folder/run/port.ts";
import { firstStates } from "../../../scenarios/targets/folder/search/attempts.ts";
import type {
  Foreseen,
  Foresight,
  Inquiry,
  MachineState,
  Survey,
} from "../../../scenarios/targets/folder/search/points.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { FootprintRecorder } from "./footprint.ts";
import type { FolderNode } from "./node.ts";

/** What the surveyor needs of its run. */
interface Surveyed extends Inquiry {
  readonly tester: FolderNode;
  /** What the set-up has left, if the run has restored it. */
  readonly base: MachineState | undefined;
  readonly hasKills: boolean;
  stateAfter(crash?: PointFault): MachineState | undefined;
}

type Answers = Pick<Survey, "foreseen" | "footprint" | "lastState" | "workOfDrivers">;

/** One for each run. */
export class Surveyor {
  readonly #run: Surveyed;
  readonly #base: ImageBase;
  readonly #foreseen: Foreseen[] = [];
  /** The questions that are still open, by the number of their point. */
  readonly #open: Map<number, (readonly [number, Foresight])[]>;
  #afterDrivers: Answers = {};
  #recorder: FootprintRecorder | undefined;

  constructor(run: Surveyed) {
    this.#run = run;
    this.#base = new ImageBase(run.base?.disk ?? []);
    this.#open = Map.groupBy(run.foresees?.crashes.entries() ?? [], ([, { fault }]) => fault.point);
  }

  get answers(): Answers {
    return { ...this.#afterDrivers, foreseen: this.#foreseen, footprint: this.#recorder?.footprint };
  }

  /** The run was only made for its states, and has computed the last one. */
  get isDone(): boolean {
    return this.#run.foresees !== undefined && this.#open.size === 0;
  }

  /** The state with which the run begins. Undefined: it makes its own set-up. @throws BuildError */
  firstState(): MachineState | undefined {
    const { shortCut, base } = this.#run;
    if (shortCut === undefined) return base;
    if (shortCut.baseHash !== base?.hash)
      throw new BuildError("the set-up now leaves other files than at the start of the search; run the command again");
    return { ...shortCut, disk: this.#base.complete(shortCut.disk) };
  }

  /** Takes each point of the commands' machine, before its fault. */
  notePoint({ point, during, call }: Point): void {
    const { foresees, tester, wantsLastState, stateAfter } = this.#run;
    const questions = this.#open.get(point) ?? [];
    if (foresees !== undefined && questions[0]?.[1].fault.during === during) {
      this.#open.delete(point);
      this.#answer(questions, foresees.statesMax);
    }
    if (during !== "drivers" || call !== "end") return;
    const lastState = wantsLastState && this.#reduced(stateAfter());
    this.#afterDrivers = { workOfDrivers: tester.machine.meter?.work, lastState };
    this.#recorder = new FootprintRecorder(tester.machine.disk, { isRestored: this.#run.shortCut !== undefined });
  }

  #answer(questions: readonly (readonly [number, Foresight])[], statesMax: number): void {
    const { stateAfter } = this.#run;
    const crashOf = (fault: PointFault) => ({ fault, state: this.#reduced(stateAfter(fault)) });
    let first: CrashStates | undefined;
    let all: CrashStates | undefined;
    for (const [position, { fault, slice }] of questions) {
      if (slice === undefined) {
        const { node, during, point } = fault;
        const durableHash = stateAfter({ by: "powerLoss", node, during, point, loss: "all" })?.hash;
        this.#foreseen[position] = { crashes: [crashOf(fault)], count: 1, extent: "all", durableHash };
        continue;
      }
      first ??= this.#firstStatesOf(fault);
      if (slice.to > firstStates) all ??= this.#allStatesOf(first, statesMax);
      const listed = (slice.to > firstStates && all) || first;
      const crashes = listed.states.slice(slice.from, slice.to).map((state) => crashOf({ ...fault, state }));
      this.#foreseen[position] = { crashes, count: listed.states.length, extent: listed.extent };
    }
  }

  /** A power loss that takes nothing from the disk still empties the memory, so a kill cannot always stand for it. */
  #firstStatesOf(fault: PointFault): CrashStates {
    const { tester, hasKills, stateAfter } = this.#run;
    const { states, extent } = crashStatesOf(tester.machine.disk.tree, firstStates + 1);
    const isLeftToKill =
      hasKills && states.length > 0 && stateAfter()?.hash === stateAfter({ ...fault, state: losesNothing })?.hash;
    return { states: isLeftToKill ? states : states.toSpliced(1, 0, losesNothing), extent };
  }

  /** The first states keep their positions. */
  #allStatesOf(first: CrashStates, statesMax: number): CrashStates {
    const { states, extent } = crashStatesOf(this.#run.tester.machine.disk.tree, statesMax);
    const byText = new Map([...first.states, ...states].map((state) => [JSON.stringify(state), state]));
    return { states: [...byText.values()], extent };
  }

  #reduced(state: MachineState | undefined): MachineState | undefined {
    return state && { ...state, disk: this.#base.reduce(state.disk), baseHash: this.#run.base?.hash };
  }
}
