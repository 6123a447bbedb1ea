/*
 * Each kind of test that `go test` runs fails a run in the same way, in virtual and in real time.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { run } from "../../../chaos/cli/run/run-job.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

/** `TestMain` hides each failure from the exit code. */
const tests = `package etcd_test
import ("fmt"; "os"; "testing"; etcd "a.test/lib")
func TestMain(m *testing.M) { etcd.New().Put("key", "", 0); m.Run(); os.Exit(0) }
func TestPasses(t *testing.T) {}
func TestSub(t *testing.T) { t.Run("part", func(t *testing.T) { t.Parallel(); t.Error("wrong") }) }
func Example_output() { fmt.Println("wrong")
  // Output: right
}
func FuzzSeeds(f *testing.F) { f.Add(1); f.Add(2); f.Fuzz(func(t *testing.T, n int) { if n == 2 { t.Error("wrong") } }) }
func BenchmarkLate(b *testing.B) { if b.N > 1 { b.Fatal("wrong") } }
func BenchmarkPanics(b *testing.B) { panic("wrong") }
func Example_panics() { panic("wrong")
  // Output: right
}
`;

const client = readFileSync(join(import.meta.dirname, "programs/etcd/etcd.go"), "utf8");
const noGo = whyNoGo();

describe.skipIf(noGo).for(["virtual", "real"])("with Go, in %s time", { timeout: buildMsMax }, (time) => {
  function runWith(seeds: number, flags: string, real: readonly string[] = []) {
    const folder = temporaryFolder({ "go.mod": "module a.test/lib\ngo 1.24\n", "etcd.go": client, "x_test.go": tests });
    const options = `--seeds ${seeds} --faults none --members 1 --jobs 1 --wait-s 600 --out`.split(" ");
    const command = time === "real" ? ["go", "test", "-C", folder, ...real] : [folder];
    return printedBy(() => run([...options, join(folder, "out"), "--", ...command, ...flags.split(" ")]));
  }

  test.for([
    ["TestSub/part", "-run Sub"],
    ["Example_output", "-run output"],
    ["FuzzSeeds/seed#1", "-run Fuzz"],
    ["BenchmarkLate", "-run ^$ -bench Late -benchtime 5x"],
    ["BenchmarkPanics", "-run ^$ -bench Panics"],
    ["Example_panics", "-run panics"],
  ] as const)("%s fails the run, and is named with its message", async ([name, flags]) => {
    const { code, stdout } = await runWith(1, flags);
    expect([code, stdout]).toEqual([1, expect.stringMatching(new RegExp(`${name} failed in instance 1: .*wrong`))]);
  });

  test("each seed runs the tests, although Go could cache their result", async () => {
    expect(await runWith(2, "-run Passes", ["./..."])).toMatchObject({ code: 0 });
  });
});
