/*
 * Writes on slow disks with a crash in between. If a member acknowledged an entry before it was durable, the majority
 * that acknowledged the entry might no longer hold it.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const acknowledgedAndCrashed: SmallScenario = {
  name: "acknowledged-and-crashed",
  why: "An acknowledged write survives a crash that loses everything not yet on a disk.",
  members: 3,
  config: { preVote: false, checkQuorum: false },
  slowDisks: true,
  asksOthers: false,
  links: "ordered",
  start: "led",
  budgets: { ...noBudgets, timeouts: 1, crashes: 1, writes: 1 },
};

export default acknowledgedAndCrashed;
