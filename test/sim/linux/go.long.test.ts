/*
 * A Go server that cannot be compiled to WebAssembly.
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../go/go.ts";
import { whyNotNative } from "./native.ts";

const files = {
  "two.go": "package main\n\nvar _ = two()\n",
  "cgo.go":
    'package main\n\n// static int two(void) { return 2; }\nimport "C"\n\nfunc two() int { return int(C.two()) }\n',
};

test("a package with cgo runs natively, unless WebAssembly is asked for", { timeout: buildMsMax }, async ({ skip }) => {
  const reason = whyNotNative() ?? whyNoGo();
  skip(reason !== undefined, reason);
  const folder = temporaryFolder(files);
  cpSync(join(import.meta.dirname, "../targets/store/tiny-store"), folder, { recursive: true });
  const words = ["sim", "--seed", "1", "--jobs", "1", "--target", join(folder, "tiny.mjs"), "--out", temporaryFolder()];
  expect(await printedBy(() => run([...words, "--verify"]))).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/cannot run as WebAssembly \(.* uses cgo\), so it runs natively, without .*leaks\n/),
  });
  expect(await printedBy(() => run([...words, "--guest", "wasm"]))).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/uses cgo.*give --guest native/s),
  });
});
