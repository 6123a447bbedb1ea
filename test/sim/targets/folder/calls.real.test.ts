/*
 * The rarer calls on files, and their faults.
 */
import { describe, expect, test } from "vitest";
import { whyNotNative } from "../../linux/native.ts";
import { searched } from "./folders.ts";
import { folderWith } from "./scripts.ts";

const only = (...kinds: string[]): string =>
  ["kill", "powerLoss", "failedWrite", "failedSync", "fullDisk", "recovery"]
    .filter((it) => !kinds.includes(it))
    .join("+");
const perl = (code: string): string => `#!/usr/bin/perl\n${code}\n`;
const check = 'read -r x <f; [ "$x" = 1 ] || { echo lost; exit 1; }';
const usual = { first_a: "echo 1 >f; echo 1 >/tmp/f", singleton_driver_a: ": >g", eventually_a: check };
const search = (files: Partial<typeof usual>, except: string) =>
  searched(`${folderWith({ ...usual, ...files })}:except=${except}`);

/** It lets read(2) store into a mapping, which fails where an instruction would get SIGBUS. */
const store = (prepare: string): string =>
  perl(`open F, "+>g" or die $!; ${prepare} or die $!; open Z, "/dev/zero";
    syscall(0, fileno Z, syscall(9, 0, 9, 3, 1, fileno F, 0), 1) == 1 or unlink "f"`);
const setAttribute = (value: string): string => `@a = qw(f user.a ${value}); syscall(188, @a, 1, 0) == 0 or die $!;`;
const ofAttribute = {
  first_a: perl(`open F, ">f"; ${setAttribute("1")}`),
  eventually_a: perl('@a = qw(f user.a -); syscall(191, @a, 1); $a[2] == 1 or die "lost\\n"'),
};
const resetsAfterError = "read -r x <f || : >f";

const lack = whyNotNative();
describe.skipIf(lack)(`a folder${lack ? ` (${lack})` : ""}`, () => {
  test.each<[string, Partial<typeof usual>, string, string]>([
    [
      "a kill ends a write at the border of a page",
      {
        singleton_driver_a: perl('open F, ">>f"; syswrite F, "x" x 13000'),
        eventually_a: perl('-e "f" && -s "f" != 8192 or die "lost\\n"'),
      },
      only("kill"),
      "after a kill",
    ],
    [
      "an extended attribute is wrong for a moment",
      { ...ofAttribute, singleton_driver_a: perl(setAttribute("2") + setAttribute("1")) },
      only("kill"),
      "after a kill",
    ],
    ["mv copies a file from /tmp", { singleton_driver_a: "mv /tmp/f f" }, only("failedWrite"), "after a disk error"],
    [
      "the old file is gone when a link from /tmp fails",
      { singleton_driver_a: perl('link "/tmp/f", "g" or unlink "f"') },
      only("failedWrite"),
      "with /tmp on another file system",
    ],
    [
      "a mapped hole finds no block",
      { singleton_driver_a: store("truncate F, 9") },
      only("fullDisk"),
      "after a disk error",
    ],
    [
      "a driver takes a failed read for an empty file",
      { singleton_driver_a: `${resetsAfterError}; : >g` },
      only("failedWrite"),
      "after a disk error",
    ],
    [
      "a recovery takes a failed read for an empty file",
      { eventually_a: `${resetsAfterError}; ${check}` },
      only("failedWrite", "recovery"),
      "after a disk error",
    ],
  ])("is violated if %s", async (_, files, except, trigger) => {
    expect((await search(files, except)).causes).toContain(`commands: command-failed: eventually_a: lost, ${trigger}`);
  });

  test.each<[string, Partial<typeof usual>, string]>([
    ["its set-up leaves an extended attribute", ofAttribute, only("kill")],
    ["it maps only written blocks", { singleton_driver_a: store('syswrite F, "x"') }, only("fullDisk")],
    ["except names separateTmp", { singleton_driver_a: "mv /tmp/f f" }, `${only("failedWrite")}+separateTmp`],
  ])("holds if %s", async (_, files, except) => {
    expect(await search(files, except)).toMatchObject({ verdict: "holds", causes: [] });
  });

  test("holds if only the read of its check fails, and samples many reads", async () => {
    const files = { first_a: "printf '1%98s\\n' >f", eventually_a: check.replace("lost", "assertion failed") };
    const { verdict, tried } = await search(files, only("failedWrite", "recovery"));
    expect(verdict).toBe("holds");
    expect(tried).toContainEqual(expect.objectContaining({ name: "failedRead in the recovery", runs: 13, total: 13 }));
  });

  test.each([
    ["gives up after EXDEV", 'rename "/tmp/f", "f" or die $!', only("failedWrite"), "unknown", "except=separateTmp"],
    ["does without io_uring", 'syscall 425, 1, 0; open F, ">g"', only("kill"), "holds", "io_uring_setup"],
  ])("says what it has not tested if its driver %s", async (_, code, except, expected, text) => {
    const { verdict, untested } = await search({ singleton_driver_a: perl(code) }, except);
    expect(verdict).toBe(expected);
    expect(JSON.stringify(untested)).toContain(text);
  });

  test("names the refused call of a command that fails", async () => {
    const { finished } = await search({ singleton_driver_a: perl("syscall 425, 1, 0; exit 1") }, only("kill"));
    expect(JSON.stringify(finished[0]?.result.checks)).toContain("io_uring_setup (EPERM)");
  });
});
