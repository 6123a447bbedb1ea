/*
 * Elections on slow disks with crashes in between. A member that sent a vote before it was durable could vote twice in
 * a term.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const votesAndCrashes: SmallScenario = {
  name: "votes-and-crashes",
  why: "A term has at most one leader, even if a crash loses data between a vote and its reply.",
  members: 3,
  config: { preVote: false, checkQuorum: false },
  slowDisks: true,
  asksOthers: false,
  links: "ordered",
  start: "blank",
  budgets: { ...noBudgets, timeouts: 2, crashes: 1 },
};

export default votesAndCrashes;
