/*
 * `simulate` prints a failure before it awaits anything, because the code of reports can load longer than a test may last.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { beginSecrets } from "../../../../reports/host/secrets.ts";
import type { Environment } from "../../../../sim/targets/client/run-campaign.ts";
import { simulateIn } from "../../../../sim/targets/client/simulate.ts";
import { temporaryOut } from "./kit.ts";

const unused = () => Promise.reject(new Error("the test does not need this"));

test.each([true, false])(
  "with shrink: %s, the seed, the error and the repeat command come at once, masked",
  async (shrink) => {
    const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    let printed: unknown[] = [];
    const environment: Environment = {
      release: { version: "3.6.0", storageVersion: "3.6.0" },
      withServices: (transport) => transport,
      realWorld: unused,
      userRequests: unused,
      writeReport: unused,
      linesOfUntested: unused,
      explain: async ({ text }) => ({ message: text, report: undefined }),
      repeatOf({ selection }) {
        queueMicrotask(() => {
          printed = write.mock.calls.map(([text]) => text);
        });
        return `again ${selection}`;
      },
    };
    const program = () => Promise.reject(new Error("a real bug with madeUp-Zq81Token"));
    beginSecrets({ hidden: [["API_TOKEN", "madeUp-Zq81Token"]], variables: {} });
    onTestFinished(() => void beginSecrets());
    const options = { members: 1, shrink, out: temporaryOut() };
    await expect(simulateIn(environment, options, program)).rejects.toThrow("a real bug");
    expect(printed).toEqual([expect.stringMatching(/seed 1 fails.*a real bug with \*{3}\nrepeat {3}again 1\n/)]);
  },
);
