/*
 * Builds and runs the commands of store files.
 */
import { readFileSync } from "node:fs";
import { Assertions } from "../../../scenarios/run/assertions.ts";
import { buildCommand } from "../../../sim/go/compile/build-command.ts";
import { cachedPathOf } from "../../../sim/go/compile/cache.ts";
import { loneMachine, Program } from "../../../sim/go/wasm/program.ts";
import { SimRandom } from "../../../sim/machine/random.ts";

export const observer = { signal: new AbortController().signal, onNote: () => {}, onProgress: () => {} };
export const sdk = "github.com/antithesishq/antithesis-sdk-go";

export const buildIn = (base: string, written = ".") =>
  buildCommand({ name: "kv", written, base }, observer, "the advice");

/** Runs the program until it exits. */
export function runBuild(hash: string) {
  const [machine, assertions] = [loneMachine(0), new Assertions()];
  const seen = { lines: [] as string[], reports: 0, hasEnded: false };
  new Program(readFileSync(cachedPathOf(hash)), []).start(
    {
      machine,
      invocation: { words: ["server"], variables: new Map(), onTest: () => {} },
      random: new SimRandom(0),
      onLine: (line) => seen.lines.push(line),
      onAssertion: (assertion) => {
        seen.reports += 1;
        assertions.note("n1", assertion);
      },
      onExit: () => {
        seen.hasEnded = true;
      },
    },
    0,
  );
  while (!seen.hasEnded && machine.timeline.step());
  return { ...seen, assertions };
}

/** Each line of `main` after the first has one assertion. */
export const assertingProgram = `package main
import ("errors"; "math"; "${sdk}/assert"; "${sdk}/lifecycle"; "${sdk}/random")
func main() {
  for i := 0; i < 1000; i++ {
    assert.Always(i < 500, "few", map[string]any{"i": i, "err": errors.New("bad"), "f": math.NaN(), "c": make(chan int)})
    assert.AlwaysLessThan(i, 999, "small", nil)
    assert.AlwaysOrUnreachable(true, "fine", nil)
    assert.Sometimes(i == 7, "seven", nil)
    assert.SometimesAll([]assert.NamedBool{{"a", true}, {"b", false}}, "never", nil)
    assert.Reachable("loop", nil)
  }
  assert.Unreachable("end", nil)
  assert.AssertRaw(false, "declared", nil, "", "", "raw.go", 3, false, true, "always", "Always", "declared")
  assert.AssertRaw(false, "raw", nil, "", "", "raw.go", 4, 9, true, true, "always", "Always", "raw")
  lifecycle.SetupComplete(nil)
  println(random.GetRandom())
}
`;

export const brokenInProgram = [
  'n1 broke its assertion Always "few" at a.test/kv/main.go:5, with {"c":"(a chan int)","err":"bad","f":"NaN","i":500}',
  'n1 broke its assertion Always "small" at a.test/kv/main.go:6, with {"left":999,"right":999}',
  'n1 broke its assertion Unreachable "end" at a.test/kv/main.go:12',
  'n1 broke its assertion Always "raw" at raw.go:4',
];
