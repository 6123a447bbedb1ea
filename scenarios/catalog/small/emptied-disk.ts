/*
 * A member that acknowledged a write restarts with an empty disk. It learns of the loss by asking the others. Until it
 * has recovered it must not vote, or it could help to elect a leader that lacks the write.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const emptiedDisk: SmallScenario = {
  name: "emptied-disk",
  why: "A member whose disk was emptied does not help to elect a leader that lacks what the member acknowledged.",
  members: 3,
  config: { preVote: false, checkQuorum: false },
  slowDisks: false,
  asksOthers: true,
  links: "ordered",
  start: "told",
  budgets: { ...noBudgets, timeouts: 1, wipes: 1, writes: 1 },
};

export default emptiedDisk;
