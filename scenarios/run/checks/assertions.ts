/*
 * The check `assertions`. ../assertions.ts has its rules, which the runs of programs share.
 */
import { Assertions, assertionsCheck } from "../assertions.ts";
import { conclusionOf, notApplicable } from "./conclusion.ts";
import type { NodeCheck } from "./row.ts";

/** Each assertion is a part of it. */
export const assertions: NodeCheck<"logs"> = {
  name: assertionsCheck,
  meaning: "A program breaks none of its own assertions, which it makes with an SDK of Antithesis.",
  needs: ["logs"],
  isOfServer: true,
  begin({ outcomes }) {
    const all = new Assertions();
    return {
      note(event) {
        if (event.type === "assertion") all.note(event.node, event.assertion, event, outcomes());
      },
      conclude() {
        const [result] = all.checks;
        if (result === undefined) return notApplicable("no process reported an assertion of an SDK of Antithesis");
        const { violations, judged, detail, parts = [] } = result;
        return {
          ...conclusionOf({ violations, judged, evidence: detail, lack: detail }),
          parts,
          gaps: all.untested,
          excused: all.excused,
        };
      },
    };
  },
};
