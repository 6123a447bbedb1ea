/*
 * A leader answers reads while another one is elected, and accepts writes, without its knowledge. A confirmation of
 * leadership for one read must not serve for a later read.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

const deposedReader: SmallScenario = {
  name: "deposed-reader",
  why: "A deposed leader that does not know of its successor answers no read with stale data.",
  members: 3,
  config: { preVote: false, checkQuorum: false },
  slowDisks: false,
  asksOthers: false,
  links: "ordered",
  start: "led",
  budgets: { ...noBudgets, timeouts: 1, writes: 1, reads: 2 },
};

export default deposedReader;
