/*
 * Imitates two properties of other systems by hiding folders in a mount namespace: no /proc, as on macOS, and no native
 * packages, as after an install for another platform.
 */
import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { shellWord } from "../../../core/text.ts";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { root } from "../../tidy/sources.ts";
import { entry, unshared } from "../drill/namespaces/why.ts";

const nativePackages = readdirSync(join(root, "node_modules"))
  .filter((name) => ["@lmdb", "@esbuild", "@koromix", "@napi-rs", "@msgpackr-extract", "@node-rs"].includes(name))
  .map((name) => join(root, "node_modules", name));

function nodeWithout(hidden: readonly string[], args: readonly string[]) {
  const mounts = hidden.map((folder) => `mount -t tmpfs none ${shellWord(folder)}`);
  const script = ["set -e", 'PATH="$PATH:/usr/sbin:/sbin"', "ip link set lo up", ...mounts, 'exec "$@"'].join("; ");
  const [command = "", ...rest] = [...unshared(), "sh", "-c", script, "sh", process.execPath, ...args];
  // conda-forge's Node finds its libraries by its own path, which the loader reads from /proc.
  const env = { ...process.env, LD_LIBRARY_PATH: join(process.execPath, "../../lib") };
  return new Promise((resolve) =>
    execFile(command, rest, { cwd: root, env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    ),
  );
}

describe.skipIf("problem" in entry)("in a mount namespace (needs root or user namespaces)", () => {
  test("without /proc, the other members replace a leader that is cut off", async () => {
    const program = `
      import { startCluster } from "faultline";
      const cluster = await startCluster({ members: 3 });
      const first = await cluster.leader();
      await first.isolate();
      console.log((await cluster.leader()) === first ? "the same leader" : "another leader");
      await cluster.close();`;
    const ended = await nodeWithout(["/proc"], ["--input-type=module", "-e", program]);
    expect(ended).toEqual({ code: 0, stdout: "another leader\n", stderr: "" });
  });

  test("without /proc and native packages, sim writes a history that check accepts", async () => {
    const [hidden, out] = [["/proc", ...nativePackages], temporaryFolder({})];
    expect(await nodeWithout(hidden, [builtProgram, "sim", "steady", "--seed", "1", "--out", out])).toMatchObject({
      code: 0,
    });
    const history = join(out, "steady-1", "history.jsonl");
    expect(await nodeWithout(hidden, [builtProgram, "check", history])).toMatchObject({ code: 0 });
  });

  test("without /proc and native packages, simulate runs a program", async () => {
    const program = `
      import { Etcd3 } from "etcd3";
      import { simulate } from "faultline/sim";
      const [run] = await simulate({}, async ({ connect }) => (await new Etcd3(connect()).put("a").value("1")).header.revision);
      console.log(run.result);`;
    const ended = await nodeWithout(["/proc", ...nativePackages], ["--input-type=module", "-e", program]);
    expect(ended).toMatchObject({ code: 0, stdout: "2\n" });
  });

  test.each(["drill steady", "sim --from scenarios/catalog/steady.ts"])(
    "%s names a missing native package in one line",
    async (typed) => {
      const ended = await nodeWithout(nativePackages, [
        builtProgram,
        ...typed.split(" "),
        "--out",
        temporaryFolder({}),
      ]);
      expect(ended).toMatchObject({
        code: 3,
        stderr: expect.stringMatching(/^faultline: a native library .*optional packages\n$/),
      });
    },
  );
});
