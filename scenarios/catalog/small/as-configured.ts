/*
 * The default settings of a member: pre-vote, check-quorum, and a start that asks the other members whether this one
 * lost state.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const asConfigured: SmallScenario = {
  name: "as-configured",
  why: "With the default settings, a change of leaders loses nothing.",
  members: 3,
  config: {},
  slowDisks: false,
  asksOthers: true,
  links: "ordered",
  start: "led",
  budgets: { ...noBudgets, timeouts: 2, crashes: 1, writes: 1 },
};

export default asConfigured;
