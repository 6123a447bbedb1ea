/*
 * A deposed leader has a long uncommitted tail that no other member holds. The committed log is shorter.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const rivalTails: SmallScenario = {
  name: "rival-tails",
  why: "A longer log with older terms does not win an election against the log that a majority has committed.",
  members: 3,
  config: { preVote: false, checkQuorum: false },
  slowDisks: false,
  asksOthers: false,
  links: "ordered",
  start: "blank",
  budgets: { ...noBudgets, timeouts: 3, writes: 1 },
};

export default rivalTails;
