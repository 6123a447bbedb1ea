/*
 * The smallest whole searches of `faultline crash` and `faultline test`, which the emulated machine runs too.
 */
import { beforeEach, expect, test } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { faultlineIn } from "../../targets/folder/crash.ts";
import { whyNotNative } from "../native.ts";

const reason = whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const flags = ["--jobs", "1", "--no-shrink"];

test("faultline crash finds that sed does not sync its new file", () => {
  const words = ["crash", ...flags, "--", "sed", "-i", "s/a/b/", "list"];
  const { status, text } = faultlineIn(temporaryFolder({ list: "ada\n" }), words);
  expect([status, text]).toEqual([1, expect.stringMatching(/after a power loss.*list.*no fsync/s)]);
});

test("faultline test finds a service that does not start after a kill", () => {
  const project = temporaryFolder({
    Procfile: "web: mkdir lock && exec busybox httpd -f -p 8000\n",
    "index.html": "hello\n",
  });
  const suite = ["busybox", "wget", "-qO-", "http://127.0.0.1:8000/"];
  const { status, text } = faultlineIn(project, [
    "test",
    ...flags,
    "--no-keep-going",
    "--except",
    "partition+pause+powerLoss+longOutage+recovery",
    "--",
    ...suite,
  ]);
  expect([status, text]).toEqual([1, expect.stringMatching(/web is killed.*File exists/s)]);
});
