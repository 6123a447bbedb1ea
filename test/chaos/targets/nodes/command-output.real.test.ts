/*
 * The copy of an operator's command's output on the terminal.
 */
import { writeSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { openOutput } from "../../../../chaos/targets/nodes/procedure/command-output.ts";
import { beginSecrets, hideSecrets } from "../../../../reports/host/secrets.ts";
import { catchOutput } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";

test("the beginning of a secret waits for its end, so that the mask of the terminal gets all of it", async () => {
  onTestFinished(() => void beginSecrets());
  onTestFinished(() => void vi.restoreAllMocks());
  hideSecrets([["TOKEN", "open-sesame"]]);
  const printed = catchOutput();
  const output = openOutput(join(temporaryFolder(), "command.log"));
  writeSync(output.pipe, "login open-se");
  await waitUntil(() => printed.stderr !== "", "the output is copied");
  const first = printed.stderr;
  writeSync(output.pipe, "same is open");
  await output.close();
  expect([first, printed.stderr]).toEqual(["login ", "login open-sesame is open"]);
});
