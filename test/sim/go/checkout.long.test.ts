/*
 * Each edit of an etcd checkout is compiled, refused or named. A small tree stands in for etcd.
 */
import { readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { buildEtcd } from "../../../sim/go/compile/build-etcd.ts";
import { etcdSourceOf } from "../../../sim/go/compile/sources/etcd-source.ts";
import { Program } from "../../../sim/go/wasm/program.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

afterEach(() => vi.unstubAllEnvs());

const server = "go.etcd.io/etcd/server/v3";
const base = {
  "server/go.mod": `module ${server}\ngo 1.24\n`,
  "server/etcdmain/main.go":
    "package etcdmain\nvar Seen string\nfunc Main(words []string) { println(words[1] + Seen) }\n",
};
const marks = (name: string): string => `package etcdmain\nfunc init() { Seen += " ${name}" }\n`;

async function built(tree: string) {
  vi.stubEnv("FAULTLINE_CACHE", join(tree, ".cache"));
  const notes: string[] = [];
  const observer = {
    signal: new AbortController().signal,
    onNote: (text: string) => notes.push(text),
    onProgress: () => {},
  };
  const { path } = await buildEtcd(etcdSourceOf(tree), observer);
  return { notes, output: new Program(readFileSync(path), []).outputOf("etcd\0argument") };
}

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("the package main, files for Linux and linked files are compiled, and a file that needs Linux is named", async () => {
    const tree = temporaryFolder({
      ...base,
      "server/main.go": `package main\nimport ("os"; "${server}/etcdmain"; _ "${server}/storage/backend")\nfunc main() { etcdmain.Seen += " edited"; etcdmain.Main(os.Args) }`,
      "server/added.go": `package main\nimport "${server}/etcdmain"\nfunc init() { etcdmain.Seen += " added" }`,
      "server/etcdmain/hook_linux.go": marks("linux"),
      "server/etcdmain/other.go": `//go:build !linux\n\n${marks("other")}`,
      "server/storage/backend/backend.go": "package backend",
      "server/storage/backend/config_linux.go": 'package backend\nimport "syscall"\nvar flags = syscall.MAP_POPULATE',
      "elsewhere.txt": marks("linked"),
    });
    symlinkSync(join(tree, "elsewhere.txt"), join(tree, "server/etcdmain/link.go"));
    const { notes, output } = await built(tree);
    expect(output).toBe("argument linux linked added edited");
    expect(notes.at(-1)).toMatch(/only a drill tests .*: server\/storage\/backend\/config_linux\.go$/);
  });

  test("a new file that only Linux can compile is refused", async () => {
    const poll = 'package etcdmain\nimport "syscall"\nvar _ = syscall.EpollCreate';
    await expect(built(temporaryFolder({ ...base, "server/etcdmain/poll_linux.go": poll }))).rejects.toThrow(
      /does not compile for the simulator.*server\/etcdmain\/poll_linux\.go:3/s,
    );
  });

  test("an edit in a vendor folder is refused", async () => {
    const vendored = {
      "server/vendor/modules.txt": "",
      [`server/vendor/${server}/etcdmain/more.go`]: marks("vendored"),
    };
    await expect(built(temporaryFolder({ ...base, ...vendored }))).rejects.toThrow(/more\.go differs from its module/);
  });
});
