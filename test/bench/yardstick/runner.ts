/*
 * Measures one set in a process of its own. V8 keeps optimizing for a minute, which would favour the later sets of a command.
 */
import { loadCheckout } from "./checkout.ts";
import { measure } from "./measure.ts";
import { tuningSet } from "./sets.ts";

/** The only message to a runner. It answers with a `Measurement`. */
export interface Order {
  readonly root: string;
  readonly set: string;
  readonly searchS: number;
  readonly firstSeeds: readonly number[];
}

process.once("message", async (order: Order) => {
  process.send?.(await measure(await loadCheckout(order.root), tuningSet(order.set), order));
});
