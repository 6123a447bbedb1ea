/*
 * The one value that describes a fault, and the fields that the faults of several subjects have.
 */
import type { ValuesOf } from "../../shape.ts";
import type { Ability } from "./abilities.ts";
import { type FaultField, naming } from "./fault-fields.ts";
import type { FaultHarm, FaultTraits } from "./fault-traits.ts";
import type { CountedKind } from "./kinds.ts";

type FaultFields = { readonly [field: string]: FaultField };

/** What a history records of a fault that was made. */
export interface RecordedFault {
  readonly names: readonly string[];
  /** The names as a text: "n1", or "n1 and n2". `are` is the verb that fits them. */
  readonly members: string;
  readonly are: "is" | "are";
  readonly detail: string;
  readonly started?: readonly string[];
  readonly isUnfinished?: true;
  readonly isOfThread?: true;
}

export interface FaultRow<
  Own extends FaultFields = FaultFields,
  Optional = FaultFields,
  Traits = FaultTraits,
  Variant = CountedKind,
> {
  /** One sentence for lists and reports. */
  readonly meaning: string;
  readonly fields: Own;
  /** The fields that a plan may leave out. */
  readonly optional?: Optional;
  /** One plain sentence for a step of a report. The values of the fields are absent if only the history is known. */
  phrase(made: RecordedFault & Partial<ValuesOf<Own>>): string;
  /** Whether these values break nothing, such as a jump by 0 ms. */
  isNeutral?(fault: ValuesOf<Own>): boolean;
  /** What a drill must be able to do. The ability says which targets have it. */
  readonly needs: Ability;
  /** Further abilities, which depend on the values of the fields. */
  alsoNeeds?(fault: ValuesOf<Own>): readonly Ability[];
  /** The fault that ends this one. Absent: it ends by itself, or only with `healAll`, or never. */
  readonly repair?: "restart" | "resume" | "healNetwork" | "mendDisk";
  /** It ends other faults and breaks nothing. */
  readonly isRepair?: true;
  /** It may end a process. Faults that make a member lose state do not count. */
  readonly mayStop?: true;
  readonly traits: Traits;
  readonly harm: FaultHarm;
  /** With some values of its fields, the fault tests something else, and counts as this kind. */
  readonly variant?: { readonly kind: Variant; when(fault: Partial<ValuesOf<Own>>): boolean };
}

/** Keeps the fields and the traits in the type, so that other tables can require a row for each fault with some trait. */
export const row = <
  Own extends FaultFields,
  const Traits extends FaultTraits,
  Optional extends FaultFields = Record<never, never>,
  Variant extends CountedKind = never,
>(
  described: FaultRow<Own, Optional, Traits, Variant>,
): FaultRow<Own, Optional, Traits, Variant> => described;

export const target = naming("target");
export const member = naming("member");

export const percentText = (ppm: number): string => `${Number((ppm / 10_000).toPrecision(3))} %`;
