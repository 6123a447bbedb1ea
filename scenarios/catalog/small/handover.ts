/*
 * Transfers leadership during a write, with pre-vote and check-quorum as in the default settings.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const handover: SmallScenario = {
  name: "handover",
  why: "After a leadership transfer the new leader holds everything that the old one acknowledged.",
  members: 3,
  config: {},
  slowDisks: false,
  asksOthers: false,
  links: "ordered",
  start: "led",
  budgets: { ...noBudgets, timeouts: 1, writes: 1, transfers: 1 },
};

export default handover;
