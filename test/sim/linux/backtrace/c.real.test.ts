/*
 * The stacks of a C program that crashes as a native guest.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { crashViolation } from "../../../../scenarios/run/logs/crash-log.ts";
import { machineWithData } from "../../../../sim/linux/alone.ts";
import { whyNotNative, whyNotOn } from "../native.ts";
import { buildFolder, compiled, crashOf, ownFrames, ownFunctions } from "./crashing.ts";

const reason = whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const serverWith = (flags: string): string => compiled("gcc", `-w -pthread ${flags} main.c crashes.c`);
const directCases = ["store", "copy", "measure", "call_null", "aborts", "asserts", "free_twice", "aligned", "in_child"];
const handledCases = ["raised_later", "raised_at_once", "handler_aborts", "abort_raised"];

test.for(["-O0", "-O2", "-O0 -static", "-O2 -static-pie"])(
  "the own frames of a crash are the functions of the server, with %s",
  (flags) => {
    const server = serverWith(flags);
    for (const name of [...directCases, ...handledCases]) {
      expect.soft(ownFunctions(server, name)).toEqual([name, "crash", "main"]);
    }
    expect(ownFunctions(server, "recurse")).toEqual(Array(64).fill("recurse"));
    expect(ownFunctions(server, "in_thread")).toEqual(["measure"]);
    expect(ownFunctions(server, "at_sigterm")).toEqual(["give_up", "at_sigterm", "crash", "main"]);
    // On arm64, a return address lies below the variables. So an overflow destroys that of the caller.
    expect(ownFunctions(server, "smash")).toEqual(whyNotOn("arm64") ? ["smash"] : ["smash", "crash"]);
    const [[first], [second]] = [ownFrames(server, "asserts"), ownFrames(server, "asserts_later")];
    expect(second?.function).toBe("asserts");
    expect(second?.offset).not.toBe(first?.offset);
  },
);

test.for(["-O0", "-O2 -static"])("only an end inside a crash handler has the handled signal, with %s", (flags) => {
  const server = serverWith(flags);
  const cases = {
    SIGSEGV: ["handler_exits", "handler_aborts", "child_succeeds"],
    SIGABRT: ["abort_exits", "jumps_back", "goes_on"],
  };
  for (const [signal, names] of Object.entries(cases)) {
    for (const name of names) {
      const { status, stack } = crashOf([server, name]);
      expect.soft([status, stack.find(({ isOwn }) => isOwn)]).toMatchObject([{ signal }, { function: name }]);
    }
  }
});

test("a library has the name under which it is loaded, also on the simulated disk", () => {
  const folder = buildFolder();
  const library = compiled("gcc", "-w -shared -fPIC -Wl,-soname,libkv.so.1 crashes.c", join(folder, "libkv.so.1"));
  const server = compiled("gcc", `-no-pie main.c ${library} -Wl,-rpath,$ORIGIN`, join(folder, "server"));
  const frames = ownFrames(server, "copy");
  expect(frames).toMatchObject([
    { function: "copy", module: "libkv.so.1" },
    { function: "crash", module: "libkv.so.1" },
    { function: "main", module: "server" },
  ]);
  expect(ownFrames("sh", "-c", `cp ${server} ${library} /data && /data/server copy`)).toEqual(frames);
});

test("a stripped program has its name and offsets, which differ between places", () => {
  const server = serverWith("-s");
  const places = directCases.map((name) => ownFrames(server, name)[0]);
  expect(places).toStrictEqual(directCases.map(() => ({ module: "server", offset: expect.any(Number), isOwn: true })));
  expect(new Set(places.map((place) => place?.offset)).size).toBe(directCases.length);
});

test.for(["-fno-omit-frame-pointer", "-fomit-frame-pointer"])("code without tables has callers, with %s", (flag) => {
  const server = serverWith(`-fno-asynchronous-unwind-tables ${flag}`);
  expect(ownFunctions(server, "store").slice(0, 2)).toEqual(["store", "crash"]);
});

test("a program with damaged sections still has a place", () => {
  const server = serverWith("-O0");
  const bytes = readFileSync(server);
  writeFileSync(server, bytes.fill(0x7f, Number(bytes.readBigUInt64LE(40))));
  expect(ownFrames(server, "copy")[0]).toEqual({ module: "server", offset: expect.any(Number), isOwn: true });
});

test("the names in a stack do not enter the digest", () => {
  const path = join(buildFolder(), "server");
  const [named, stripped] = ["-O0", "-s"].map((flag) => {
    const machine = machineWithData();
    crashOf([compiled("gcc", `-w -pthread ${flag} main.c crashes.c`, path), "in_child"], machine);
    return machine.timeline.digest;
  });
  expect(stripped).toBe(named);
});

function violationOf(...words: readonly string[]) {
  const crash = crashOf(words);
  return crashViolation("n1", { ...crash, endedAtMs: 0 }, crash.log ?? []);
}

test("a violation shows the offset beside the function from which it counts", () => {
  expect(violationOf(serverWith("-O0"), "copy").text).toMatch(/ in copy\+0x[0-9a-f]+;/);
});

test.for(["-O2", "-s -static"])("crashes at different places have different causes, with %s", (flags) => {
  const server = serverWith(flags);
  const causes = [...directCases, ...handledCases].map((name) => violationOf(server, name).identity);
  expect([...new Set(causes)]).toEqual(causes);
});
