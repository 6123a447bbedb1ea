/*
 * Images from Debian's Docker. The engine has namespaces, folders and a socket of its own, and starts no container.
 */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { tarOf, whyNoImages } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { searched } from "../../targets/folder/folders.ts";
import { folderWith } from "../../targets/folder/scripts.ts";
import { whyNotNative } from "../native.ts";
import { isolate, prepared } from "./prepared.ts";

const packages = "docker.io containerd runc tini";
const namespaces = ["--net", "--mount"];

function whyNoEngine(): string | undefined {
  if (process.getuid?.() !== 0 || spawnSync("unshare", [...namespaces, "true"]).status !== 0)
    return "it needs root and namespaces";
  const { stdout } = spawnSync("apt-cache", ["show", "docker.io"], { encoding: "utf8" });
  return /^Version: 20\.10\./m.test(stdout) ? undefined : "apt offers no docker.io 20.10, as that of Debian 12 does";
}

/** Starts an engine for this test. Returns a folder with a program `docker` that reaches only that engine. */
async function startEngine(): Promise<string> {
  const cwd = temporaryFolder();
  const unpack = `apt-get download ${packages}; for deb in *.deb; do dpkg-deb -x "$deb" engine; done; mkdir bin`;
  execFileSync("sh", ["-ec", unpack], { cwd, stdio: "pipe" });
  const host = `unix://${cwd}/docker.sock`;
  const settings = {
    "data-root": `${cwd}/data`,
    "exec-root": `${cwd}/x`,
    pidfile: `${cwd}/pid`,
    "deprecated-key-path": `${cwd}/key.json`,
    hosts: [host],
    "storage-driver": "vfs",
    bridge: "none",
    iptables: false,
    "ip-forward": false,
    "ip-masq": false,
  };
  writeFileSync(join(cwd, "daemon.json"), JSON.stringify(settings));
  const client = `#!/bin/sh\nexec /usr/bin/env -i HOME=${cwd} ${cwd}/engine/usr/bin/docker --host ${host} "$@"\n`;
  writeFileSync(join(cwd, "bin/docker"), client, { mode: 0o755 });
  // Faultline asks Podman after a failure, which must not reach an installed one.
  writeFileSync(join(cwd, "bin/podman"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  // These mounts hide the sockets and the files of an installed engine.
  const start =
    "for d in /run /opt /var/lib; do mount -n -t tmpfs none $d; done; exec dockerd --config-file daemon.json";
  const env = { PATH: `${cwd}/engine/usr/bin:${cwd}/engine/usr/sbin:/usr/bin` };
  const engine = spawn("unshare", [...namespaces, "sh", "-ec", start], {
    cwd,
    env,
    stdio: ["ignore", "ignore", "pipe"],
  });
  const exited = once(engine, "exit");
  onTestFinished(async () => {
    engine.kill();
    await exited;
  });
  let log = "";
  engine.stderr.on("data", (bytes) => {
    log += bytes;
  });
  await waitUntil(
    () => log.includes("API listen on") || engine.exitCode !== null,
    () => log,
  );
  expect(engine.exitCode, log).toBeNull();
  return join(cwd, "bin");
}

test("Faultline takes each new build from Docker, reads its archive, and simulates a service from it", async ({
  skip,
}) => {
  const lack = whyNotNative() ?? whyNoImages() ?? whyNoEngine();
  skip(lack !== undefined, lack);
  const [bin, ownPath] = [await startEngine(), process.env["PATH"]];
  const cwd = temporaryFolder({
    "base.tar": tarOf({ a: "1", b: "1" }),
    busybox: readFileSync(programNamed("busybox") ?? expect.unreachable()),
    b: "2",
  });
  const docker = (line: string, input = ""): string =>
    execFileSync(join(bin, "docker"), line.split(" "), { cwd, input, encoding: "utf8", stdio: "pipe" }).trim();
  const build = (...lines: string[]): string => docker("build -q -t app -f - .", lines.join("\n"));
  chmodSync(join(cwd, "busybox"), 0o755);
  docker("import base.tar base");

  isolate();
  vi.stubEnv("PATH", bin);
  await expect(prepared(cwd)).rejects.toThrow("docker pull");
  const first = { digest: build("FROM base", "COPY b /"), files: ["a=1", "b=2"] };
  expect(await prepared(cwd)).toMatchObject(first);
  const second = { digest: build("FROM app", "COPY b /c"), files: ["a=1", "b=2", "c=2"] };
  expect(await prepared(cwd)).toMatchObject(second);

  mkdirSync(join(cwd, "images"));
  docker("save -o images/all.tar base app");
  isolate();
  expect(await prepared(cwd)).toMatchObject(second);
  expect((await prepared(cwd, "base")).files).toEqual(["a=1", "b=1"]);

  build("FROM app", "COPY busybox /", 'CMD ["/busybox", "httpd", "-f"]');
  vi.stubEnv("PATH", `${bin}:${ownPath}`);
  const folder = folderWith({
    "compose.json": JSON.stringify({ services: { web: { image: "app" } } }),
    singleton_driver_get: "until busybox wget -qO- http://web/a; do sleep 1; done",
    eventually_served: '[ "$(busybox wget -qO- http://web/c)" = 2 ]',
  });
  expect(await searched(folder, { runsMax: 1 })).toMatchObject({
    causes: [],
    doubts: [],
    finished: [{ result: { verdict: "holds" } }],
  });
});
