/*
 * Runs the searches and drills of the project's README. A search gets one second, one job and a fixed seed, and no failure
 * is shrunk.
 */
import { join } from "node:path";
import { test } from "vitest";
import { expectToWork, shells, takesLong } from "./kit/readme-commands.ts";
import { whyNoRedis } from "./kit/redis.ts";
import { buildMsMax, whyNoGo } from "./sim/guest/go.ts";
import { root } from "./tidy/sources.ts";

/** Whether a drill meets a bug of a stock etcd depends on timing. So `--target etcd` gets a program without those bugs. */
const correctEtcd = { FAULTLINE_ETCD: join(root, "entry/bin/faultline-etcd.mjs") };

/** A drill takes its default seed from the clock. */
const shortened = (command: string): string =>
  command
    .replace(/--shrink-s \d+/, "--shrink-s 0")
    .replace(/--search-s \d+/, "--search-s 1 --seed 1 --jobs 1 --shrink-s 0");

for (const { typed, commands } of shells.filter((shell) => takesLong(shell.typed))) {
  test(`works as typed: ${typed}`, { timeout: buildMsMax }, async ({ skip }) => {
    const whyNot = typed.includes("etcd@") ? whyNoGo() : typed.includes("--target redis") ? whyNoRedis() : undefined;
    skip(whyNot !== undefined, whyNot);
    await expectToWork(
      commands.map(({ text, output }) => ({ text: shortened(text), output })),
      correctEtcd,
    );
  });
}

test("the command of npm start simulates and drills", () =>
  expectToWork([{ text: "npx faultline all --seeds 2", output: [] }]));
