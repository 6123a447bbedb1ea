/*
 * An ordinary Go test under `faultline run`: its set-up and its last reads can be kept free of faults.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { run } from "../../../chaos/cli/run/run-job.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

const tests = `package etcd
import ("testing"; "time")
func must(t *testing.T, err error) { if err != nil { t.Fatal(err) } }
func mark(key string) { c := New(); c.http.Timeout = 0; for ; ; time.Sleep(100 * time.Millisecond) { if _, err := c.call("KV/Range", text(1, key)); err == nil { return } } }
func shop(t *testing.T, mark func(string)) (errors int) {
	c := New()
	mark("faultline/heal")
	for range 5 { must(t, c.Put("stock", "10", 0)); time.Sleep(time.Second) }
	mark("faultline/faults")
	for range 20 { if c.Put("sold", "1", 0) != nil { errors++ }; time.Sleep(100 * time.Millisecond) }
	mark("faultline/heal")
	for range 5 { must(t, New().Put("audit", "done", 0)); time.Sleep(time.Second) }
	return
}
func TestPlain(t *testing.T) { shop(t, func(string) {}) }
func TestMarked(t *testing.T) { shop(t, mark); shop(t, mark) }
func TestLaterFaults(t *testing.T) { shop(t, mark); if shop(t, mark) > 0 { t.Error("faults have returned") } }
`;

function runWith(options: string, ...command: readonly string[]) {
  const folder = temporaryFolder({
    "go.mod": "module a.test/lib\ngo 1.24\n",
    "etcd.go": readFileSync(join(import.meta.dirname, "programs/etcd/etcd.go"), "utf8"),
    "x_test.go": tests,
    "worker/main.go":
      'package main\nimport ("time"; "a.test/lib")\nfunc main() { for { etcd.New().Put("k", "", 0); time.Sleep(time.Second) } }',
  });
  const [place = "", ...args] = command;
  const words = [
    ...options.split(" "),
    "--jobs",
    "1",
    "--out",
    join(folder, "out"),
    "--",
    join(folder, place),
    ...args,
  ];
  return printedBy(() => run(words));
}

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("a test that only reports the error of a fault is told the markers", async () => {
    const { code, stdout } = await runWith("--checks all", ".", "-run", "Plain");
    expect([code, stdout]).toEqual([1, expect.stringMatching(/only reports the error.*"faultline\/heal" before it/s)]);
  });

  test("no situation and no seed disturbs the calls behind the marker", async () => {
    const { code, stdout, stderr } = await runWith("--checks all --seeds 3 --pairs 1", ".", "-run", "Marked");
    expect([code, stdout], stderr).toEqual([0, expect.stringMatching(/^tried +situations: members-down, reply-lost/m)]);
  });

  test("the faults of a seed go on in a later test", async () => {
    const { code, stdout } = await runWith(
      "--seeds 5 --faults lostReply --faults-s 60 --no-shrink",
      ".",
      "-run",
      "Later",
    );
    expect([code, stdout]).toEqual([1, expect.stringContaining("faults have returned")]);
    expect(stdout).not.toContain("only reports");
  });

  test.for(["--checks all", "--seeds 1"])("with %s, a worker without --server is wrong usage", async (options) => {
    const { code, stderr } = await runWith(options, "worker");
    expect([code, stderr]).toEqual([2, expect.stringMatching(/without any fault, instance 1 did not end.*--server/)]);
  });
});
