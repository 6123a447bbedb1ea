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
import { runEventsOf } from "../../diagram/events.ts";
import { pictureOf, verdictHeading } from "../../diagram/picture.ts";
import { indexFrom, indexOfRow } from "../../diagram/row-address.ts";
import { dataAt, elementOf, fill } from "../dom.ts";
import { unpack } from "../unpack.ts";
import { EventList } from "./cursor.ts";
import { editorControls, PlanEditor } from "./plan-editor.ts";
import { Simulator } from "./simulator.ts";
import { type Choice, Travel, travelControls } from "./travel.ts";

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
  const pictured = section.querySelector("[data-pictured]")?.getAttribute("data-replay");
  const whole = section.querySelector("[data-replay]:last-of-type")?.getAttribute("data-replay");
  document.addEventListener("click", (event) => {
    const offer = dataAt(event, "replay");
    if (offer !== undefined) {
      void replay.open(offer).then(reveal);
      reveal();
    }
    const row = rowAt(event);
    if (row === undefined || !(event.target instanceof Element)) return;
    // The pictures of further causes show the whole run, also if the first picture shows the shrunk one.
    const shown = event.target.closest(".cause") ? whole : pictured;
    if (section.contains(event.target)) replay.choose(row);
    else if (pictured && shown) void replay.chooseIn(shown, row).then(reveal);
  });
  if (pictured) void replay.open(pictured);
}

/** The event of the diagram's row that was clicked. */
function rowAt(click: Event): Choice | undefined {
  const event = dataAt(click, "event");
  if (event === undefined) return undefined;
  const row = { event, at: Number(dataAt(click, "at")), position: Number(dataAt(click, "position")) };
  return (events) => indexOfRow(events, row);
}

class Replay {
  readonly #simulator: Simulator;
  readonly #view = elementOf("replay-view", HTMLElement);
  readonly #status = elementOf("replay-status", HTMLElement);
  readonly #travel: Travel;
  readonly #editor: PlanEditor;
  /** The open {@link OfferedRun}, packed. */
  #packed = "";
  /** For each run that was open: the offered plan, then the plan after each edit. */
  readonly #plansOf = new Map<string, readonly AnyPlan[]>();
  /** Where the next run that is shown begins. */
  #start: Choice | undefined;

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
    this.#view.hidden = true;
    fill(this.#view, layout());
    this.#editor = new PlanEditor((plan, at) => void this.#run(this.#plans, plan, (events) => indexFrom(events, at)));
    this.#travel = new Travel(simulator, (event) => this.#editor.showAround(event));
    elementOf("undo", HTMLElement).addEventListener("click", () => {
      if (this.#plans.length > 1) void this.#run(this.#plans.slice(0, -2), this.#plans.at(-2));
    });
  }

  get #plans(): readonly AnyPlan[] {
    return this.#plansOf.get(this.#packed) ?? [];
  }

  /** Returns to the edits of that run. If it is open already, it starts again without them. */
  open(packed: string, start?: Choice): Promise<void> {
    if (packed === this.#packed) this.#plansOf.delete(packed);
    this.#packed = packed;
    const plans = this.#plans;
    return this.#run(plans.slice(0, -1), plans.length > 1 ? plans.at(-1) : undefined, start);
  }

  choose(choice: Choice): void {
    if (this.#status.className === "running") this.#start = choice;
    else this.#travel.choose(choice);
  }

  /** Keeps the edits of the plan. */
  async chooseIn(packed: string, choice: Choice): Promise<void> {
    if (packed === this.#packed) this.choose(choice);
    else await this.open(packed, choice);
  }

  /** @param plan undefined: the offered run */
  async #run(earlier: readonly AnyPlan[], plan: AnyPlan | undefined, start?: Choice): Promise<void> {
    const packed = this.#packed;
    this.#start = start;
    this.#report("running", "Running …");
    try {
      const offer: OfferedRun = await unpack(packed).json();
      if (packed !== this.#packed) return;
      const run = await this.#simulator.run(
        plan === undefined ? offer : { ...offer, source: { plan: toStored(plan) } },
      );
      this.#plansOf.set(packed, [...earlier, run.result.plan]);
      if (packed === this.#packed) this.#show(run, offer);
    } catch (error) {
      this.#report("failed", `✗ The plan did not run: ${messageOf(error)}`);
    }
  }

  #show(run: ReplayedRun, offer: OfferedRun): void {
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
    this.#travel.open(list, this.#start ?? startOf(run));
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

/** A failed run opens at the answer that completes its contradiction or at its end, and any other run at its first election. */
function startOf({ result }: ReplayedRun): Choice {
  const calls = firstViolationOf(result)?.calls;
  return (events) =>
    calls === undefined
      ? events.findIndex(({ belief }) => belief !== undefined && belief.role !== "follower")
      : events.findLastIndex(({ call, kind }) => kind === "reply" && call !== undefined && calls.includes(call));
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
