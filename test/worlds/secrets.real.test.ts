/*
 * No output, file or name of a file has a secret, whatever the target is. All secrets here are made up.
 */
import { spawn, spawnSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../chaos/cluster/link/free-ports.ts";
import { scenarioWith, storeFile } from "../chaos/targets/store/store-files.ts";
import { builtProgram } from "../kit/build.ts";
import { whyNoImages, writeBusyBoxImage } from "../kit/images.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { waitUntil } from "../kit/wait-until.ts";
import { whyNotNative } from "../sim/linux/native.ts";

/** The search looks only for their common beginning, so it also finds a part of one. */
const secret = "madeUp-4711-x7";
const other = "madeUp-0815-y9";

/** Runs commands in a new folder with these files. Each fails the test if it has left a secret anywhere in `out`. */
function projectWith(files: { readonly [path: string]: string }) {
  const cwd = temporaryFolder(files);
  for (const [path, text] of Object.entries(files)) if (text.startsWith("#!")) chmodSync(join(cwd, path), 0o755);
  const out = join(temporaryFolder(), "out");
  mkdirSync(out);
  const paths = () => readdirSync(out, { recursive: true, withFileTypes: true });
  function faultline([command = "", ...words]: readonly string[], variables: object = {}) {
    const ofCi = { GITHUB_ACTIONS: "true", GITLAB_CI: "true", GITHUB_STEP_SUMMARY: join(out, "step-summary.md") };
    const { status, stdout, stderr } = spawnSync(process.execPath, [builtProgram, command, "--out", out, ...words], {
      cwd,
      env: { ...process.env, ...ofCi, ...variables },
      encoding: "utf8",
    });
    const texts = paths().map((entry) => {
      const path = join(entry.parentPath, entry.name);
      return { path, text: entry.isFile() ? withPackedData(readFileSync(path, "latin1")) : "" };
    });
    const printed = stdout + stderr;
    const leaks = [...texts, { path: "terminal", text: printed }].flatMap(({ path, text }) => {
      const whole = `${path} ${text}`;
      const at = whole.indexOf("madeUp");
      return at < 0 ? [] : `${path}: ${whole.slice(Math.max(0, at - 60), at + 26)}`;
    });
    expect(leaks).toEqual([]);
    return { status, printed };
  }
  const pathOf = (name: string): string => {
    const entry = paths().find((it) => it.name === name) ?? expect.unreachable(`no file is named ${name}`);
    return join(entry.parentPath, name);
  };
  return { cwd, out, faultline, pathOf, textOf: (name: string) => readFileSync(pathOf(name), "utf8") };
}

/** A page carries its run in compressed form. */
const withPackedData = (text: string): string =>
  text.replace(/H4sI[\w+/=]+/g, (packed) => gunzipSync(Buffer.from(packed, "base64")).toString("latin1"));

const ending = (status: number, part = "") => ({ status, printed: expect.stringContaining(part) });
const quick = ["--jobs", "1", "--no-shrink"];

describe.skipIf(whyNotNative() !== undefined)("a test folder", () => {
  const commands = {
    "t/first_create": "#!/bin/sh\necho 0 >value; sync\n",
    "t/singleton_driver_a": `#!/bin/sh\necho "login $API_TOKEN $DB_PASSWORD"
      if [ -z "$SAFE" ]; then echo 1 >value; else echo 1 >new && sync new && mv new value; fi || exit 75\n`,
    "t/eventually_a": `#!/bin/sh\n[ \${#DB_PASSWORD} = ${other.length} ] || exit 0
      grep -q . value || { echo "app $API_TOKEN found an empty file"; exit 1; }\n`,
  };
  const target = `./t:DB_PASSWORD=${other}`;
  const sim = ["sim", ...quick, "--accepted", "accepted", "--target"];

  test("has the same verdicts with secrets, and its plans and accepted failures stay usable", () => {
    const { cwd, out, faultline, pathOf } = projectWith({ ...commands, "t/.env": `API_TOKEN=${secret}\n` });
    expect(faultline([...sim, target])).toEqual(ending(1, "app *** found"));
    const plan = join(cwd, "plan.json");
    cpSync(join(pathOf("cause.json"), "../plan.json"), plan);
    cpSync(join(out, "new-causes"), join(cwd, "accepted"), { recursive: true });

    expect(faultline(["replay", plan])).toEqual(ending(2, "export FAULTLINE_SECRET_DB_PASSWORD="));
    const variables = { FAULTLINE_SECRET_DB_PASSWORD: other };
    expect(faultline(["replay", plan], variables)).toEqual(ending(1, "app *** found"));
    expect(faultline(["replay", plan, "--trace"], variables).printed).toContain("login *** ***");

    // Release 0.6.0 stored the values. Its signatures have N for each word with a digit.
    writeFileSync(plan, readFileSync(plan, "utf8").replace(/\$\{\w+\}/, other));
    expect(faultline(["replay", plan])).toEqual(ending(1, "app *** found"));
    for (const name of readdirSync(join(cwd, "accepted"))) {
      const file = join(cwd, "accepted", name, "cause.json");
      writeFileSync(file, readFileSync(file, "utf8").replaceAll("***", "madeUp-N-N"));
    }
    expect(faultline([...sim, target])).toEqual(ending(0, "app *** found"));
    expect(faultline(["sim", ...quick, "--target", `${target},SAFE=yes`])).toEqual(ending(0));
    expect(readdirSync(out).join()).toContain("FAULTLINE-SECRET");
  });

  test.skipIf(whyNoImages() !== undefined)("with a compose file hides the variables of its containers", () => {
    const command = ["sh", "-c", "echo started with $$DB_PASSWORD; exec sleep 9999"];
    const { cwd, faultline } = projectWith({
      "t/compose.json": JSON.stringify({
        services: { db: { image: "app:1", command, environment: { DB_PASSWORD: other } } },
      }),
      "t/singleton_driver_a": "#!/bin/sh\necho asking\n",
      "t/eventually_a": '#!/bin/sh\necho "$API_TOKEN is refused"; exit 1\n',
    });
    writeBusyBoxImage(join(cwd, "t/images"), "app:1");
    expect(faultline(["sim", ...quick, "--target", `./t:API_TOKEN=${secret}`]).printed).toContain("*** is refused");
  });

  test("of faultline crash names the secrets of its command", () => {
    const save = `#!/bin/sh\necho "$API_TOKEN $2"; [ \${#2} != ${other.length} ] || echo new >state\n`;
    const { faultline, pathOf, textOf } = projectWith({ state: "old\n", save });
    const words = [`API_TOKEN=${secret}`, "./save", "--password", other];
    expect(faultline(["crash", ...quick, "--", ...words])).toEqual(ending(1));
    expect(textOf("singleton_driver_command")).toMatch(/FAULTLINE_SECRET_API_TOKEN.*FAULTLINE_SECRET_PASSWORD/);
    const variables = { FAULTLINE_SECRET_API_TOKEN: secret, FAULTLINE_SECRET_PASSWORD: other };
    expect(faultline(["replay", pathOf("plan.json")], variables)).toEqual(ending(1));
    expect(faultline(["replay", pathOf("plan.json")])).toEqual(ending(2, "FAULTLINE_SECRET_API_TOKEN is not set"));
  });

  test("of faultline test names the secrets of --set", () => {
    const { faultline, textOf } = projectWith({ Procfile: "web: echo $API_TOKEN; exec sleep 9999\n" });
    const words = ["--set", `API_TOKEN=${secret}`, "--", "sh", "-c", `echo "\${#API_TOKEN}: $API_TOKEN"; exit 1`];
    expect(faultline(["test", ...quick, ...words]).printed).toContain(`${secret.length}: ***`);
    expect(textOf("faultline-project.json")).toContain("FAULTLINE_SECRET_API_TOKEN");
  });
});

describe("a store file", () => {
  test("in the simulator has no secret in its shard, its trace and its plan", () => {
    const { faultline, pathOf } = projectWith({
      "server.mjs": `import { createServer } from "node:http";
        import { text } from "node:stream/consumers";
        const [host, port] = process.argv.slice(2);
        const data = new Map();
        createServer(async (request, response) => {
          const body = await text(request).catch(() => undefined);
          console.log("login with " + request.headers["x-token"]);
          if (request.method === "PUT" && body !== undefined) data.set(request.url, body);
          response.end(JSON.stringify(data.get(request.url) ?? null));
        }).listen(Number(port), host);`,
      "kv.ts": `import { setting, store } from "faultline";
        const headers = { "x-token": setting("token", "none") };
        const call = async (url, more) => (await fetch(url, { headers, ...more })).json();
        export default store({
          inProcess: true, nodes: 1, ports: ["http"], promises: ["linearizable-writes", "linearizable-reads", "durable"],
          start: (node) => ["node", import.meta.dirname + "/server.mjs", node.host, node.ports.http],
          connect: ({ host, ports }) => "http://" + host + ":" + ports.http + "/",
          read: (url, key) => call(url + encodeURIComponent(key)),
          write: (url, key, body) => call(url + encodeURIComponent(key), { method: "PUT", body }),
        });`,
      ...scenarioWith('at(300).kill("n1"), at(400).restart("n1")'),
    });
    const flags = ["--from", "faults.ts", "--seeds", "1", "--shard", "1/1", "--drills", "0", "--json"];
    expect(faultline(["sim", ...quick, ...flags, "--target", `./kv.ts:token=${secret}`])).toEqual(ending(1));
    const plan = pathOf("plan.json");
    expect(faultline(["replay", plan])).toEqual(ending(2, "FAULTLINE_SECRET_TOKEN is not set"));
    expect(faultline(["replay", plan, "--trace"], { FAULTLINE_SECRET_TOKEN: secret }).printed).toContain("with ***");
  });

  test("in a drill has no secret in its logs and its history", () => {
    const more = `start: () => ["sh", "-c", "echo started with " + token + "; exec sleep 999"],
      write(map, key, value) { if (++writes % 5 === 0) throw new Error(token + " has expired"); map.set(key, value); },`;
    const { faultline, textOf } = projectWith({
      "s.ts": storeFile(more).replace("const data", 'const token = setting("token", ""); let writes = 0; const data'),
      ...scenarioWith('at(300).kill("n1"), at(400).restart("n1")'),
    });
    faultline(["drill", "--from", "faults.ts", "--seed", "1", "--target", `./s.ts:token=${secret}`]);
    expect(textOf("n1.log")).toContain("started with ***");
    expect(textOf("history.jsonl")).toContain("*** has expired");
  });
});

describe("etcd's API", () => {
  test("the password of a URL or of a nodes file is hidden, also in a procedure's command and output", async () => {
    const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const { cwd, faultline, textOf } = projectWith({
      "nodes.json": JSON.stringify({ nodes: [{ endpoint: client }], user: "root", password: secret }),
      ...scenarioWith(""),
    });
    const urls = ["listen-client", "advertise-client", "listen-peer", "initial-advertise-peer"].map(
      (name) => `--${name}-urls=${name.endsWith("peer") ? peer : client}`,
    );
    const member = spawn(process.execPath, [builtProgram, "etcd", ...urls], { cwd, stdio: "ignore" });
    onTestFinished(() => void member.kill("SIGKILL"));
    const ctl = (...words: string[]) =>
      spawnSync(process.execPath, [builtProgram, "etcdctl", `--endpoints=${client}`, ...words]).status;
    await waitUntil(() => ctl("user", "add", `root:${secret}`) === 0, "the member serves");
    const url = `${client}`.replace("//", `//root:${secret}@`);
    expect(faultline(["drill", "--from", "faults.ts", "--target", url]).printed).toContain("drilling 127.0.0.1");
    expect([ctl("user", "grant-role", "root", "root"), ctl("auth", "enable")]).toEqual([0, 0]);
    const { printed } = faultline(["drill", "--target", "nodes:nodes.json", "--", "echo", `login:${secret}`]);
    expect(printed).toContain("login:***");
    expect(textOf("command.log")).toBe("login:***\n");
    expect(textOf("verdict.json")).toContain("FAULTLINE_SECRET_PASSWORD");
  });

  test("a command in --target is shown without its secret", () => {
    const { faultline } = projectWith(scenarioWith('at(300).kill("n1")'));
    const drill = ["drill", "--from", "faults.ts", "--seed", "1", "--target"];
    const server = `command:API_TOKEN=${secret} sh -c 'echo $API_TOKEN is wrong; exit 1' {etcd-flags}`;
    expect(faultline([...drill, server]).printed).toContain("*** is wrong");
  });

  test("faultline run hides its user's password and the variables of the shell", () => {
    const { faultline, textOf } = projectWith({});
    const flags = ["--seeds", "1", "--members", "1", "--faults", "none", "--user", `app:${secret}`];
    const words = ["--", "sh", "-c", 'echo "$ETCDCTL_USER $API_TOKEN"; etcdctl put k "$API_TOKEN"; exit 1'];
    const path = temporaryFolder({ etcdctl: `#!/bin/sh\nexec ${process.execPath} ${builtProgram} etcdctl "$@"\n` });
    chmodSync(join(path, "etcdctl"), 0o755);
    const variables = { API_TOKEN: other, PATH: `${path}:${process.env["PATH"]}` };
    expect(faultline(["run", ...flags, ...words], variables)).toEqual(ending(1, "app:*** ***"));
    expect(textOf("history.jsonl")).toContain('"value":"***"');
  });
});
