/*
 * A result that a simulation has at once, and a drill only later. Pure code chains such results without promises, so a
 * simulation makes all steps of a fault within one event.
 */

/** The value itself, or a function that passes it on once. Call that function only once. The value is no function. */
export type Soon<Value> = Value | Pending<Value>;
type Pending<Value> = (done: (value: Value) => void) => void;

const isPending = <Value>(soon: Soon<Value>): soon is Pending<Value> => typeof soon === "function";

export function when<Value>(soon: Soon<Value>, done: (value: Value) => void): void {
  if (isPending(soon)) soon(done);
  else done(soon);
}

/** Continues with the value. */
export function after<Value, Next>(soon: Soon<Value>, next: (value: Value) => Soon<Next>): Soon<Next> {
  if (!isPending(soon)) return next(soon);
  return (done: (value: Next) => void) => soon((value) => when(next(value), done));
}

/** Does the work for one item after the other. */
export function inOrder<Item>(items: readonly Item[], work: (item: Item) => Soon<void>): Soon<void> {
  const [first, ...rest] = items;
  return first === undefined ? undefined : after(work(first), () => inOrder(rest, work));
}
