/*
 * A twin repeats a request with exactly one field changed. Core shares work between equal requests, and keeps ranges and
 * options in sorted lists. A comparison that overlooks one field shows only for two requests that agree in all others,
 * and independent choices rarely do.
 */
import { oneOf } from "../../../../scenarios/random-values.ts";
import type { StoreStep } from "../plan.ts";
import type { Choices } from "./choices.ts";

type Fields = { readonly [field: string]: unknown };

/** These fields exclude each other, or one needs the other. So a twin neither gains nor loses one. */
const tied = ["revision", "revisionBack", "user", "token", "pageBytesMax"];
/** These fields say what kind of request it is. */
const tags = ["step", "op", "change"];

/** Changes one border of the request's range, or takes one field in which the lender differs. */
export function twinOf<Request extends object>(choose: Choices, request: Request, lender: Request): Request {
  const own = fieldsOf(request);
  const other = "key" in own && choose.percent(60) ? withOtherKeys(choose, own) : fieldsOf(lender);
  const differs = (field: string): boolean =>
    own[field] !== other[field] && (!tied.includes(field) || (field in own && field in other));
  const field = choose.anyOf(Object.keys({ ...own, ...other }).filter(differs));
  if (field === undefined) return request;
  const twin = { ...request, [field]: other[field] };
  if (other[field] === undefined) Reflect.deleteProperty(twin, field);
  return twin;
}

const fieldsOf = (request: object): Fields => ({ ...request });

function withOtherKeys(choose: Choices, request: Fields): Fields {
  const { key, rangeEnd } = choose.otherRange();
  return "rangeEnd" in request ? { ...request, key, rangeEnd } : { ...request, key };
}

/** Lets a twin follow some calls. The previous call of the same kind is the lender. */
export function* withTwinCalls(choose: Choices, steps: Iterable<StoreStep>): Iterable<StoreStep> {
  const percent = oneOf(choose.random, [0, 0, 10, 30]);
  const previous = new Map<string, Extract<StoreStep, { step: "call" }>["operation"]>();
  for (const step of steps) {
    yield step;
    if (step.step !== "call" || percent === 0) continue;
    const { operation } = step;
    const fields = fieldsOf(operation);
    const kind = tags.map((tag) => fields[tag]).join();
    const lender = previous.get(kind) ?? operation;
    previous.set(kind, operation);
    if (choose.percent(percent)) yield { ...step, operation: twinOf(choose, operation, lender) };
  }
}
