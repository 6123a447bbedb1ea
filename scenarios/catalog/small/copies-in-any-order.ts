/*
 * A network that reorders messages and delivers some of them twice, while the leader changes.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const copiesInAnyOrder: SmallScenario = {
  name: "copies-in-any-order",
  why: "Messages that arrive twice or out of order have the same effect as messages that arrive once and in order.",
  members: 3,
  config: { preVote: false, checkQuorum: false },
  slowDisks: false,
  asksOthers: false,
  links: "any",
  start: "led",
  budgets: { ...noBudgets, timeouts: 1, writes: 1, copies: 1 },
};

export default copiesInAnyOrder;
