/*
 * Figure 8 of the Raft paper with three members: leaders change, and one returns with an entry of an earlier term that
 * no other member holds. Appends carry one entry each, so that the old entry can be on a majority without the new one.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const earlierTerms: SmallScenario = {
  name: "earlier-terms",
  why: "An entry of an earlier term is not committed just because a majority holds it: a later leader may lack it.",
  members: 3,
  config: { preVote: false, checkQuorum: false, appendBytesMax: 0 },
  slowDisks: false,
  asksOthers: false,
  links: "ordered",
  start: "blank",
  budgets: { ...noBudgets, timeouts: 4 },
};

export default earlierTerms;
