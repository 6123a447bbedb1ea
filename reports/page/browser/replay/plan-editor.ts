/*
 * Lists the parts of a replayed plan, and lets the reader remove, move and add them, or save the plan.
 */
import type { TraceEvent } from "../../../../scenarios/history/trace.ts";
import type { AnyPlan } from "../../../../scenarios/plan/any-plan.ts";
import { planFileText } from "../../../../scenarios/plan/plan-format.ts";
import type { ReplayedRun } from "../../../../scenarios/verdict/replay-messages.ts";
import { countText } from "../../../host/html.ts";
import { type Child, element, type Markup } from "../../../host/markup.ts";
import { dataAt, elementOf, fill } from "../dom.ts";
import { type EditablePlan, editablePlanOf, type PlanPart } from "./plan-parts.ts";

/** Of more calls or steps, only those near the current event are listed. */
const partsShownMax = 30;
const savedName = "edited-plan.json";

/** The buttons come before the list, which has two tab stops for each part. */
export const editorControls = (): Child => [
  element("h3", {}, "Plan", element("span", { class: "quiet" }, " every change runs it again")),
  element(
    "div",
    { class: "tools" },
    element("select", { id: "addition", "aria-label": "fault to add" }),
    element("select", { id: "addition-member", "aria-label": "member for the fault" }),
    element("button", { id: "add", type: "button" }, "Add after this event"),
  ),
  element(
    "div",
    { class: "tools" },
    element("button", { id: "undo", type: "button" }, "Undo"),
    element("button", { id: "save", type: "button" }, "Save the plan"),
    element("code", { id: "saved-command" }),
  ),
  element("ol", { id: "parts", tabindex: -1 }),
  element("p", { id: "parts-note", class: "quiet" }),
];

export class PlanEditor {
  readonly #list = elementOf("parts", HTMLElement);
  readonly #addition = elementOf("addition", HTMLSelectElement);
  readonly #member = elementOf("addition-member", HTMLSelectElement);
  #plan: AnyPlan | undefined;
  #editable: EditablePlan | undefined;
  /** The place of the current event. */
  #at = 0;

  /** The page must contain {@link editorControls}. @param onEdit receives the new plan and the place of the change */
  constructor(onEdit: (plan: AnyPlan, at: number) => void) {
    const edit = (number: string | undefined, at: number | undefined): void => {
      const part = number === undefined ? undefined : this.#editable?.parts[Number(number)];
      if (part === undefined) return;
      this.#list.focus({ preventScroll: true });
      onEdit(part.movedTo(at), at ?? part.at);
    };
    this.#list.addEventListener("click", (event) => edit(dataAt(event, "remove"), undefined));
    this.#list.addEventListener("change", (event) => {
      const { target } = event;
      if (target instanceof HTMLInputElement && target.reportValidity())
        edit(dataAt(event, "part"), target.valueAsNumber);
    });
    elementOf("add", HTMLElement).addEventListener("click", () => {
      const added = { text: this.#addition.value, member: this.#member.value, at: this.#at };
      if (this.#editable !== undefined) onEdit(this.#editable.withAddition(added), this.#at + 1);
    });
    elementOf("save", HTMLElement).addEventListener("click", () => this.#plan && save(this.#plan));
  }

  /** @param flags of `faultline replay`, each after a space */
  open(run: ReplayedRun, members: readonly string[], flags: string): void {
    this.#plan = run.result.plan;
    this.#editable = editablePlanOf(run);
    offer(this.#addition, this.#editable.additions);
    offer(this.#member, [...this.#editable.roles, ...members]);
    fill(elementOf("saved-command", HTMLElement), `faultline replay ${savedName}${flags}`);
  }

  showAround(event: TraceEvent): void {
    if (this.#editable === undefined) return;
    const { parts, unit, placeOf } = this.#editable;
    this.#at = placeOf(event);
    const current = parts.findLastIndex(({ at }) => at <= this.#at);
    const first = Math.max(0, Math.min(current - partsShownMax / 2, parts.length - partsShownMax));
    const items = parts.flatMap((part, number) =>
      part.isFault || (number >= first && number < first + partsShownMax)
        ? partItem(part, { number, unit, isCurrent: number === current })
        : [],
    );
    fill(this.#list, items);
    const shown = this.#list.querySelector(".current");
    if (shown instanceof HTMLElement) this.#list.scrollTop = shown.offsetTop - this.#list.clientHeight / 2;
    const left = parts.length - items.length;
    const note = left > 0 && `${countText(left)} more parts are listed when the slider is near them.`;
    fill(elementOf("parts-note", HTMLElement), parts.length === 0 ? "The plan has no faults and no calls." : note);
  }
}

function partItem(
  { text, at, isFault }: PlanPart,
  { number, unit, isCurrent }: { number: number; unit: EditablePlan["unit"]; isCurrent: boolean },
): Markup {
  const limits = { type: "number", required: "", min: unit === "step" ? 1 : 0, step: 1 };
  return element(
    "li",
    { class: `${isFault ? "fault" : ""}${isCurrent ? " current" : ""}` },
    element("input", { ...limits, value: at, "data-part": number, "aria-label": `${unit} of: ${text}` }),
    element("span", { class: "quiet" }, unit === "ms" && unit),
    element("span", { class: "text" }, text),
    element("button", { type: "button", "data-remove": number, "aria-label": `remove: ${text}` }, "Remove"),
  );
}

/** Keeps the reader's choice if it is still offered. */
function offer(select: HTMLSelectElement, values: readonly string[]): void {
  const chosen = select.value;
  fill(
    select,
    values.map((value) => element("option", { selected: value === chosen ? "" : undefined }, value)),
  );
}

function save(plan: AnyPlan): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([planFileText(plan)], { type: "application/json" }));
  link.download = savedName;
  link.click();
}
