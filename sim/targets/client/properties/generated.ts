/*
 * Marks the plans of `faultPlan`, so that `simulate` and `runScenario` recognize the attempts of a property test. They
 * may be in separate bundles, so each mark is a registered symbol.
 */
const mark = Symbol.for("faultline.generatedPlan");
const namedMark = Symbol.for("faultline.namedKinds");
const shrunkMark = Symbol.for("faultline.shrunkFailure");

/** The plan still equals a plain list of its faults. @param members the size of its cluster */
export const markGenerated = <Plan extends object>(plan: Plan, members?: number, hasNamedKinds = false): Plan =>
  Object.defineProperties(plan, { [mark]: { value: members }, [namedMark]: { value: hasNamedKinds } });

/** Whether the user has given `faultPlan` the kinds of these faults. */
export const hasNamedKinds = (faults: unknown): boolean => Object(faults)[namedMark] === true;

/** Whether this value of the option `faults` comes from `faultPlan`. */
export const isGenerated = (faults: unknown): boolean => Array.isArray(faults) && mark in faults;

/** The size of the cluster for which `faultPlan` has generated these faults. Undefined for any other list. */
export const membersOfGenerated = (faults: unknown): number | undefined => Object(faults)[mark];

/** Notes that Faultline has shrunk the failure of these faults. A frozen list stays unmarked. */
export const markShrunk = (faults: unknown): void =>
  void Reflect.defineProperty(Object(faults), shrunkMark, { value: true });

export const isShrunk = (faults: unknown): boolean => shrunkMark in Object(faults);
