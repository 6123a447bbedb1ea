/*
 * The guide's check for half-done writes, on a sign-up that has one write or two.
 */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { manualPage } from "../../../kit/readme-commands.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { faultlineIn } from "./crash.ts";

const guide = manualPage("crash-and-test.md", "Half-done writes");
const missing = ["busybox", "redis-server"].find((name) => programNamed(name) === undefined);
const lack = whyNotNative() ?? (missing && `${missing} is not installed`);

test.skipIf(lack).for([
  ["set user:ada 1 && redis-cli -e set balance:ada 0", 1, /user:ada has no balance/],
  ["mset user:ada 1 balance:ada 0", 0, /interrupted in \d+ runs.*^holds/ms],
] as const)(
  `the guide's check judges the sign-up %s${lack ? ` (${lack})` : ""}`,
  { timeout: 600_000 },
  ([writes, status, text]) => {
    const project = temporaryFolder({
      Procfile:
        "redis: exec redis-server --hz 1 --appendonly yes --appendfsync always\nweb: exec busybox httpd -f -p 8000\n",
      "cgi-bin/sign-up": `#!/bin/sh\n{ redis-cli -e ${writes}; } >&2 && code=201\nprintf 'Status: %s -\\r\\n\\r\\n' \${code-503}\n`,
      "whole-accounts.sh": /```sh\n(.*?)```/s.exec(guide)?.[1] ?? expect.unreachable(),
    });
    chmodSync(join(project, "cgi-bin/sign-up"), 0o755);
    const flags = ["--jobs", "1", "--search-runs", "8", "--no-keep-going", "--check", "sh -e whole-accounts.sh"];
    const tests = ["busybox", "wget", "-qO-", "http://127.0.0.1:8000/cgi-bin/sign-up"];
    expect(faultlineIn(project, ["test", ...flags, "--", ...tests])).toEqual({
      status,
      text: expect.stringMatching(text),
    });
  },
);
