/*
 * Moves through a replayed run: the slider and its buttons, the members at the current event, and a diagram of the events
 * that led to it.
 */

import { countText } from "../../../host/html.ts";
import { type Child, element } from "../../../host/markup.ts";
import { diagramOf, whenOf } from "../../diagram/diagram.ts";
import type { RunEvent } from "../../diagram/events.ts";
import { placeOf } from "../../diagram/select.ts";
import { diagramSvg } from "../../diagram/svg.ts";
import { dataAt, elementOf, fill } from "../dom.ts";
import { EventList, type Filter, stopTexts } from "./cursor.ts";
import { logLegend, memberCard } from "./member-cards.ts";
import type { Simulator } from "./simulator.ts";

const recentRows = 16;

/** Chooses an event of a run by its index. -1 stands for the last one. */
export type Choice = (events: readonly RunEvent[]) => number;

const moves = { first: "⇤ Start", back: "← Back", next: "Next →", last: "End ⇥" } as const;

export const travelControls = (): Child => [
  element(
    "div",
    { class: "tools", id: "moves" },
    Object.entries(moves).map(([move, text]) => element("button", { type: "button", "data-move": move }, text)),
    element(
      "label",
      {},
      "stop at",
      element(
        "select",
        { id: "stops" },
        Object.entries(stopTexts).map(([value, text]) => element("option", { value }, text)),
      ),
    ),
    element("label", {}, "of", element("select", { id: "stop-member" })),
    logLegend(),
  ),
  element("input", { id: "slider", type: "range", min: 0, "aria-label": "event of the run" }),
  element("p", { id: "current", "aria-live": "polite" }),
  element("div", { id: "cards" }),
];

export class Travel {
  readonly #simulator: Simulator;
  readonly #onMove: (event: RunEvent) => void;
  readonly #slider = elementOf("slider", HTMLInputElement);
  readonly #stops = elementOf("stops", HTMLSelectElement);
  readonly #member = elementOf("stop-member", HTMLSelectElement);
  readonly #cards = elementOf("cards", HTMLElement);
  readonly #recent = elementOf("recent", HTMLElement);
  #list = new EventList([]);
  #index = 0;
  /** The list for which the simulator is computing a state. */
  #loading: EventList | undefined;

  /** The page must contain {@link travelControls} and `#recent`. */
  constructor(simulator: Simulator, onMove: (event: RunEvent) => void) {
    this.#simulator = simulator;
    this.#onMove = onMove;
    this.#slider.addEventListener("input", () => this.goTo(this.#slider.valueAsNumber));
    this.#stops.addEventListener("change", () => this.goTo(this.#index));
    elementOf("moves", HTMLElement).addEventListener("click", (event) => this.#move(dataAt(event, "move")));
  }

  /** Shows another run. */
  open(list: EventList, start: Choice): void {
    this.#list = list;
    this.#slider.max = String(this.#list.lastIndex);
    const options = ["", ...this.#list.members].map((value) => element("option", { value }, value || "any member"));
    fill(this.#member, options);
    this.choose(start);
  }

  choose(choice: Choice): void {
    const index = choice(this.#list.events);
    this.goTo(index < 0 ? this.#list.lastIndex : index);
  }

  goTo(index: number): void {
    const { events } = this.#list;
    const event = events[index];
    if (event === undefined) return;
    this.#index = index;
    this.#slider.valueAsNumber = index;
    const place = [`event ${countText(index + 1)} of ${countText(events.length)}`, whenOf(event)]
      .filter(Boolean)
      .join(" · ");
    fill(elementOf("current", HTMLElement), element("b", {}, place), " ", eventText(event));
    const shown = this.#list.recent(index, recentRows, this.#stops.value);
    const diagram = diagramOf(events, { shown, evidence: new Set(), stepNumbers: new Map() });
    fill(this.#recent, diagramSvg(diagram, { widthPx: Math.max(340, this.#recent.clientWidth), current: index }));
    this.#onMove(event);
    void this.#showMembers();
  }

  #move(move: string | undefined): void {
    const filter: Filter = { stops: this.#stops.value, member: this.#member.value };
    if (move === "first" || move === "last") this.goTo(move === "first" ? 0 : this.#list.lastIndex);
    else if (move !== undefined) this.goTo(this.#list.neighbour(this.#index, move === "next" ? 1 : -1, filter));
  }

  /** Asks for one state at a time, and then for the newest, so that a dragged slider does not queue up requests. */
  async #showMembers(): Promise<void> {
    const [list, index] = [this.#list, this.#index];
    const event = list.events[index];
    if (this.#loading === list || event === undefined) return;
    this.#loading = list;
    const content = await this.#simulator.snapshotsAt(event.position).then(
      (members): Child => {
        const inFlight = list.inFlight(index);
        return members.map((member) => memberCard(member, inFlight, member.name === placeOf(event)));
      },
      (error: unknown) => element("p", { class: "finding" }, `The state of the members cannot be read here. ${error}`),
    );
    if (list !== this.#list) return;
    this.#loading = undefined;
    fill(this.#cards, content);
    this.#cards.dataset["index"] = String(index);
    if (index !== this.#index) await this.#showMembers();
  }
}

function eventText({ kind, lane, to, text, label = text }: RunEvent): string {
  if (to === undefined) return text.startsWith(lane) ? text : `${lane}: ${text}`;
  const fate = kind === "send" ? " (sent)" : kind === "lose" ? " (lost)" : "";
  return `${lane} → ${to}${fate}: ${label}`;
}
