/*
 * Replays the runs that a page offers, and the plans that the reader makes of them. The simulator of the page runs them,
 * and its digest shows whether a run is the same as in Node.
 */

import { messageOf } from "../../../../core/text.ts";
import type { AnyPlan } from "../../../../scenarios/plan/any-plan.ts";
import { toStored } from "../../../../scenarios/plan/plan-format.ts";
import type { OfferedRun, ReplayedRun } from "../../../../scenarios/verdict/replay-messages.ts";
import { firstViolationOf } from "../../../explain/explanation.ts";
import { shownHistoryOf } from "../../../explain/history/shown-history.ts";
import { type Child, element } from "../../../host/markup.ts";
import { type RunEvent, runEventsOf } from "../../diagram/events.ts";
import { pictureOf, verdictHeading } from "../../diagram/picture.ts";
import { dataAt, elementOf, fill } from "../dom.ts";
import { unpack } from "../unpack.ts";
import { EventList } from "./cursor.ts";
import { editorControls, PlanEditor } from "./plan-editor.ts";
import { Simulator } from "./simulator.ts";
import { Travel, travelControls } from "./travel.ts";

/** @param packed the simulator's script */
export function offerReplays(packed: string): void {
  const section = document.getElementById("replay");
  if (section === null) return;
  const replay = new Replay(new Simulator(packed));
  const reveal = (): void => {
    section.hidden = false;
    section.focus({ preventScroll: true });
    section.scrollIntoView();
  };
  document.addEventListener("click", (event) => {
    const offer = dataAt(event, "replay");
    const position = dataAt(event, "position");
    if (offer !== undefined) void replay.open(offer).then(reveal);
    else if (position !== undefined && event.target instanceof Node && section.contains(event.target)) {
      replay.goToPosition(Number(position));
    } else if (position !== undefined && pictured) void replay.open(pictured, Number(position)).then(reveal);
    if (offer !== undefined) reveal();
  });
  const pictured = document.querySelector("[data-pictured]")?.getAttribute("data-replay");
  if (pictured) void replay.open(pictured);
}

class Replay {
  readonly #simulator: Simulator;
  readonly #view = elementOf("replay-view", HTMLElement);
  readonly #status = elementOf("replay-status", HTMLElement);
  readonly #travel: Travel;
  readonly #editor: PlanEditor;
  #offer: OfferedRun | undefined;
  /** The offered plan, then the plan after each edit. */
  #plans: readonly AnyPlan[] = [];

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
    this.#view.hidden = true;
    fill(this.#view, layout());
    this.#editor = new PlanEditor((plan, at) => void this.#run(this.#plans, plan, (event) => isAt(event, at)));
    this.#travel = new Travel(simulator, (event) => this.#editor.showAround(event));
    elementOf("undo", HTMLElement).addEventListener("click", () => {
      if (this.#plans.length > 1) void this.#run(this.#plans.slice(0, -2), this.#plans.at(-2));
    });
  }

  /** @param packed an {@link OfferedRun} */
  async open(packed: string, position?: number): Promise<void> {
    this.#offer = await unpack(packed).json();
    await this.#run([], undefined);
    if (position !== undefined) this.goToPosition(position);
  }

  goToPosition(position: number): void {
    this.#travel.goToPosition(position);
  }

  /** @param plan undefined: the offered run */
  async #run(earlier: readonly AnyPlan[], plan: AnyPlan | undefined, isStart?: (event: RunEvent) => boolean) {
    const offer = this.#offer;
    if (offer === undefined) return;
    this.#report("running", "Running …");
    try {
      const run = await this.#simulator.run(
        plan === undefined ? offer : { ...offer, source: { plan: toStored(plan) } },
      );
      this.#plans = [...earlier, run.result.plan];
      this.#show(run, offer, isStart);
    } catch (error) {
      this.#report("failed", `✗ The plan did not run: ${messageOf(error)}`);
    }
  }

  #show(run: ReplayedRun, offer: OfferedRun, isStart: ((event: RunEvent) => boolean) | undefined): void {
    const { result, trace } = run;
    const isEdited = this.#plans.length > 1;
    const shownHistory = shownHistoryOf(result.history);
    const list = new EventList(runEventsOf(shownHistory, trace));
    const isPictured = offer.isPictured === true && !isEdited;
    const origin = element("div", { class: "origin" }, `${result.scenario} · seed ${result.seed}`);
    this.#view.hidden = false;
    fill(elementOf("replay-verdict", HTMLElement), !isPictured && [origin, verdictHeading(result, "h3")]);
    fill(
      elementOf("replay-picture", HTMLElement),
      !isPictured && [element("h3", {}, "The whole run"), pictureOf({ ...result, trace, shownHistory })],
    );
    elementOf("undo", HTMLButtonElement).disabled = !isEdited;
    const flags = `${offer.verify ? " --verify" : ""}${offer.invariants === false ? " --without-invariants" : ""}`;
    this.#editor.open(run, list.members, flags);
    this.#travel.open(list, isStart ?? startOf(run));
    const { digest } = result;
    if (isEdited) this.#report("edited", `Edited plan: digest ${digest}.`);
    else if (offer.digest === undefined) this.#report("ran", `Digest ${digest}.`);
    else if (offer.digest === digest) this.#report("matches", `✓ Same run as in Node: the digests match (${digest}).`);
    else this.#report("differs", `✗ Another run: digest ${digest} here, ${offer.digest} in Node. The code differs.`);
  }

  #report(state: "running" | "failed" | "edited" | "ran" | "matches" | "differs", text: string): void {
    this.#status.className = state;
    this.#status.textContent = text;
  }
}

const isAt = ({ isRoutine, planStep, atMs }: RunEvent, at: number): boolean =>
  !isRoutine && (planStep ?? atMs ?? -1) >= at;

/** A failed run opens at its contradiction or at its end, and any other run at its first election. */
function startOf({ result }: ReplayedRun): (event: RunEvent) => boolean {
  const violation = firstViolationOf(result);
  if (violation === undefined) return ({ belief }) => belief !== undefined && belief.role !== "follower";
  return ({ call, kind }) => call !== undefined && call === violation.calls.at(-1) && kind !== "request";
}

const layout = (): Child => [
  element("div", { id: "replay-verdict" }),
  travelControls(),
  element(
    "div",
    { class: "beside" },
    element("div", {}, element("h3", {}, "Up to this event"), element("div", { id: "recent" })),
    element("div", {}, editorControls()),
  ),
  element("div", { id: "replay-picture" }),
];
