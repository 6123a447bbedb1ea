/*
 * What a native guest sees of the user's project and shell, and what Faultline remembers about them.
 */
import { execFileSync } from "node:child_process";
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { guestScope } from "../../../sim/targets/scope.ts";
import { type Printed, printedBy } from "../../kit/printed.ts";
import { whyNoRedis } from "../../kit/redis.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { shortPlan, whyNotNative } from "./native.ts";

const python = "/usr/bin/python3";
const reason = whyNotNative() ?? whyNoRedis() ?? (existsSync(python) ? undefined : `${python} is not installed`);
const example = join(import.meta.dirname, "../../../chaos/drill/targets/store/examples/redis.ts");

/** Redis, after a script of the shell. In that script, HERE is the folder of the file. */
const storeAfter = (script: string, fields = ""): string => `
  import { writeFileSync } from "node:fs";
  import redis from ${JSON.stringify(example)};
  const script = ${JSON.stringify(script)}.replaceAll("HERE", import.meta.dirname);
  export default { ...redis, start: (node) => ["sh", "-c", script + ' && exec "$@"', "sh", ...redis.start(node)], ${fields} };`;

async function started(file: string) {
  const { digest, projectFiles, trace = [] } = await guestScope.explain({ ...(await shortPlan(file)), clients: [] });
  return { digest, projectFiles, log: trace.flatMap(({ lane, text }) => (lane === "n1" ? text : [])) };
}

const scenario = `
  import { scenario, workload } from "faultline";
  export default scenario({ name: "short", workload: workload({ clients: 1 }), faults: [], durationMs: 300 });`;

const wordsOf = ({ stdout, stderr }: Printed): string => stderr + stdout;

async function sim(folder: string): Promise<string> {
  const files = ["--from", join(folder, "short.mjs"), "--target", join(folder, "store.mjs")];
  return wordsOf(await printedBy(() => run(["sim", ...files, "--jobs", "1", "--out", join(folder, "out")])));
}

describe.skipIf(reason)(`a project${reason ? ` (${reason})` : ""}`, () => {
  test("has the same digest in another folder, with other times, rights and caches", async () => {
    const prepare = `prepare: ({ directory }) => writeFileSync(directory + "/conf", import.meta.dirname + "\\n")`;
    const files = {
      "package.json": "{}",
      "tests/store.mjs": storeAfter(`cat conf && ls -il HERE/../src && ${python} -S HERE/../src/main.py`, prepare),
      "src/main.py": "import part",
      "src/part.py": "print('in', __file__)",
    };
    const deeper = Object.entries(files).map(([path, text]) => [`a deeper/place/${path}`, text]);
    const [one, other] = [temporaryFolder(files), join(temporaryFolder(Object.fromEntries(deeper)), "a deeper/place")];
    execFileSync(python, ["-m", "py_compile", join(other, "src/part.py")]);
    execFileSync("touch", ["-d", "2020-01-01", join(other, "src/main.py")]);
    chmodSync(join(other, "src/main.py"), 0o664);
    const first = await started(join(one, "tests/store.mjs"));
    expect(first.log).toContain("in /_/_/_/_/src/part.py");
    expect(first.projectFiles?.map(({ name }) => name)).toEqual(["../src/main.py", "../src/part.py"]);
    expect(await started(join(other, "tests/store.mjs"))).toEqual(first);
  });

  test("sees its input in the real /tmp, but not the output that a drill has left there", async () => {
    const [input, leftover] = [temporaryFolder({ text: "the input\n" }), temporaryFolder({ pid: "1" })];
    const script = `cat ${input}/text && mkdir -p ${leftover} && echo 2 >${leftover}/pid && echo written`;
    const file = join(temporaryFolder({ "store.mjs": storeAfter(script) }), "store.mjs");
    const first = await started(file);
    expect(first.log.slice(0, 2)).toEqual(["the input", "written"]);
    rmSync(leftover, { recursive: true });
    expect((await started(file)).digest).toBe(first.digest);
  });

  test.each(["python3 -c 'import installed'", "P=python3 && $P -m installed", "HERE/script.py", "sh HERE/wrapper.sh"])(
    "uses the active virtual environment for %s",
    async (script) => {
      const folder = temporaryFolder({
        "store.mjs": storeAfter(script),
        "script.py": "#!/usr/bin/env python3\nimport installed",
        "wrapper.sh": "exec python -m installed",
      });
      chmodSync(join(folder, "script.py"), 0o755);
      const environment = join(script.endsWith(".py") ? temporaryFolder() : folder, ".venv");
      execFileSync(python, ["-m", "venv", "--without-pip", environment]);
      const library = join(environment, "lib", ...readdirSync(join(environment, "lib")));
      writeFileSync(join(library, "site-packages/installed.py"), "print('from the environment')");
      vi.stubEnv("PATH", `${environment}/bin:${process.env["PATH"]}`);
      onTestFinished(() => void vi.unstubAllEnvs());
      expect((await started(join(folder, "store.mjs"))).log).toContain("from the environment");
    },
  );

  test("repeats its trial only once, and the replay of an earlier plan names a changed file", async () => {
    // The digest is the same in each folder, so the user's cache would know it from an earlier run of this test.
    vi.stubEnv("FAULTLINE_CACHE", temporaryFolder({}));
    onTestFinished(() => void vi.unstubAllEnvs());
    const store = storeAfter(". HERE/main.sh");
    const folder = temporaryFolder({ "store.mjs": store, "short.mjs": scenario, "part.sh": "echo one" });
    writeFileSync(join(folder, "main.sh"), `. ${folder}/part.sh`);
    expect(await sim(folder)).toContain("once more");
    expect(await sim(folder)).not.toContain("once more");
    const plan = join(folder, "out", ...readdirSync(join(folder, "out")).filter((name) => name.startsWith("short")));
    expect(readFileSync(join(plan, "members/n1.log"), "utf8")).toContain("Ready to accept connections");
    const replay = async () => wordsOf(await printedBy(() => run(["replay", join(plan, "plan.json")])));
    expect(await replay()).not.toContain("the recorded run");
    writeFileSync(join(folder, "part.sh"), "echo two; exit 1");
    expect(await sim(folder)).toContain("n1 does not start: two");
    writeFileSync(join(folder, "part.sh"), "echo two");
    expect(await replay()).toMatch(/the recorded run has digest \w+, this one \w+: part.sh has changed since/);
  });

  test("whose runs differ says so in each command, with the first different bytes", async () => {
    const write = `write: (client, key, value) => client.echo("x".repeat(500) + (process.count = (process.count ?? 0) + 1)).then(() => redis.write(client, key, value))`;
    const folder = temporaryFolder({ "store.mjs": storeAfter("true", write), "short.mjs": scenario });
    for (const printed of [await sim(folder), await sim(folder)])
      expect(printed).toMatch(/do not repeat.*first: [^\n]* n1\b.*second: .*repeatable/s);
  });
});
