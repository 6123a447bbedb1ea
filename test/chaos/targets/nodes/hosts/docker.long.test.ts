/*
 * The Dockerfile, and Faultline's commands in a container, on one emulated machine with Debian's Docker.
 *
 * Docker, its default profiles and the Dockerfile are real, and the commands are those of the manual. The base images
 * are stand-ins from stand-ins.sh: Debian 12 with this computer's Node and npm, and a cache in place of npm's registry.
 * So this file says nothing about the images of Docker Hub, or about Docker Desktop.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify, stripVTControlCharacters } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { containerCommand } from "../../../../../sim/linux/host.ts";
import { builtProgram, withCertificates } from "../../../../kit/build.ts";
import { manualPage } from "../../../../kit/readme-commands.ts";
import { temporaryFolder } from "../../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../../kit/wait-until.ts";
import { begin, lab, labFolder, labMsMax, on, useLab, whyNoLab } from "./lab.ts";

const run = promisify(execFile);
const shell = async (script: string): Promise<string> => (await on(1, script)).trim();

function lineOfManual(page: string, pattern: RegExp): string {
  const [line] = pattern.exec(manualPage(page)) ?? [];
  if (line === undefined) throw new Error(`${page} has no ${pattern}`);
  return line;
}

const whyNot = whyNoLab();

describe.skipIf(whyNot)(whyNot ?? "Docker on an emulated host", { timeout: labMsMax }, () => {
  useLab(1);
  beforeAll(async () => {
    await lab("set-up", "docker");
    const env = { ...withCertificates(), FAULTLINE_LAB: labFolder };
    await run(join(import.meta.dirname, "stand-ins.sh"), { env });
  }, labMsMax);

  describe("the image of the Dockerfile", () => {
    beforeAll(async () => {
      await shell(`cd project/node_modules/faultline && ${lineOfManual("member.md", /^docker build .*/m)}`);
    }, labMsMax);

    /** An emulated processor needs more time for the image's health check than a real one gets. */
    const patient = "--health-timeout 200s -e ETCDCTL_DIAL_TIMEOUT=60s -e ETCDCTL_COMMAND_TIMEOUT=60s";
    const etcdctl = (words: string) => shell(`etcdctl --dial-timeout 60s --command-timeout 60s ${words}`);
    const stateOf = (id: string, field: string) => shell(`docker inspect --format '{{.State.${field}}}' ${id}`);
    const logOf = (id: string) => shell(`docker logs ${id} 2>&1`);

    async function start(command: string): Promise<string> {
      const id = await shell(command.replace("docker run", `docker run --detach ${patient}`));
      onTestFinished(async () => void (await shell(`docker rm --force ${id}`)));
      return id;
    }

    async function startMember(): Promise<string> {
      const id = await start(lineOfManual("member.md", /^docker run .*/m));
      await waitUntil(async () => (await stateOf(id, "Health.Status")) !== "starting", "a health check");
      expect(await stateOf(id, "Health.Status"), await logOf(id)).toBe("healthy");
      return id;
    }

    test("a member becomes healthy, stops cleanly, and leaves its keys on the volume", async () => {
      const first = await startMember();
      expect(await shell(`docker exec ${first} id -u`)).toBe("10001");
      await etcdctl("put greeting hello");
      expect(await etcdctl("get greeting --print-value-only")).toBe("hello");
      const asked = await shell(`date --iso-8601=ns | tr , . && docker stop ${first} >/dev/null`);
      expect(await stateOf(first, "ExitCode"), await logOf(first)).toBe("0");
      // Docker would kill the container after 10 s.
      expect(Date.parse(await stateOf(first, "FinishedAt")) - Date.parse(asked)).toBeLessThan(7_000);
      await startMember();
      expect(await etcdctl("get greeting --print-value-only")).toBe("hello");
    });

    test("a container without a member fails the health check", async () => {
      const limits = "-e ETCDCTL_DIAL_TIMEOUT=2s -e ETCDCTL_COMMAND_TIMEOUT=2s";
      const id = await start(`docker run ${limits} --health-start-period 1ms --health-retries 1 faultline sleep 1d`);
      await waitUntil(async () => (await stateOf(id, "Health.Status")) !== "starting", "a health check");
      expect(await stateOf(id, "Health.Status")).toBe("unhealthy");
      expect(await shell(`docker inspect ${id}`)).toContain("127.0.0.1:2379 is unhealthy");
    });

    // Linux gives process 1 only the signals for which it has a handler.
    test("a member stops while its start waits for the other members", async () => {
      const registry = await startMember();
      const address = await shell(`docker inspect --format '{{.NetworkSettings.IPAddress}}' ${registry}`);
      await etcdctl("put /_etcd/registry/blue/_config/size 3");
      const limits = "--discovery-dial-timeout 60s --discovery-request-timeout 60s";
      const id = await start(
        `docker run faultline --discovery-token blue --discovery-endpoints ${address}:2379 ${limits}`,
      );
      await waitUntil(async () => (await etcdctl("get --prefix /_etcd/registry/blue/members")) !== "", "its entry");
      // Two members and their health checks share the processor. After a kill, the exit code would be 137.
      await shell(`docker stop --time 200 ${id}`);
      expect(await stateOf(id, "ExitCode"), await logOf(id)).toBe("143");
    });
  });

  describe("the command for macOS", () => {
    // lab.sh turns random addresses off, and Docker's profile forbids a program to do that itself.
    const randomize = (level: number) => shell(`sysctl kernel.randomize_va_space=${level}`);
    beforeAll(async () => {
      await shell(String.raw`printf 'b\na\n' >project/list && rm -rf /tmp/faultline`);
      await randomize(2);
    });
    afterAll(() => randomize(0));

    const unconfined = "--security-opt seccomp=unconfined --security-opt apparmor=unconfined --cap-add SYS_PTRACE";

    /** Runs the command in a terminal, with further options of Docker. */
    async function typed(command: string, options = "") {
      const line = command.replace("docker run", `docker run ${options}`);
      const { code, stdout, stderr } = await begin(["ssh", "1", "-tt", `cd project && ${line}`]).ended;
      return { code, text: stripVTControlCharacters(stdout + stderr).replaceAll("\r\n", "\n") };
    }
    // An installation takes minutes here. With a name, its volume outlasts the container.
    const installingOnce = containerCommand.replace("-v /work/node_modules", "-v modules:/work/node_modules");
    const faultline = (words: string, options?: string) => typed(installingOnce.replace("ARGUMENTS", words), options);
    const digestIn = (text: string) => /"digest": ?"(\w+)"/.exec(text)?.[1] ?? expect.fail(`no digest in: ${text}`);

    test("its container has Docker's default seccomp filter, AppArmor profile and capabilities", async () => {
      const probe = `sh -c 'grep -e Seccomp: -e CapEff: /proc/self/status; cat /proc/self/attr/current; setarch -R echo allowed'`;
      const command = containerCommand.replace(/sh -c .*/, probe);
      const signs = [
        /Seccomp:\s2/,
        /docker-default \(enforce\)/,
        /CapEff:\s00000000a80425fb/,
        /Operation not permitted/,
      ];
      const [confined, free] = [await typed(command), await typed(command, unconfined)];
      for (const sign of signs) {
        expect(confined.text).toMatch(sign);
        expect(free.text).not.toMatch(sign);
      }
      expect(free.text).toContain("allowed");
    });

    test("crash finds a lost file, and its report repeats the same run in a container without those limits", async () => {
      const { code, text } = await faultline("crash --exhaustive -- sort -o list list");
      expect(text).toContain("(file-damaged): after a kill, list has 0 bytes");
      expect(code).toBe(1);
      expect(await shell("cat project/list")).toBe("b\na");
      const folder = /faultline replay (\/tmp\/faultline\/\S+)/.exec(text)?.[1] ?? expect.fail(`no replay in: ${text}`);
      const replay = await faultline(`replay ${folder} --json`, unconfined);
      expect(digestIn(replay.text)).toBe(digestIn(await shell(`cat ${folder}/plan.json`)));
      expect(replay.code).toBe(1);
    });

    test("crash holds for a command that renames a synced file", async () => {
      const { code, text } = await faultline("crash --exhaustive -- sh -c 'sort list >new && sync new && mv new list'");
      expect(text).toMatch(/holds\S* +\d+ runs,/);
      expect(code).toBe(0);
    });

    test("a scenario has the same digest as outside", async () => {
      const words = ["sim", "leader-killed", "--seed", "17", "--json"];
      const outside = await run(process.execPath, [builtProgram, ...words], { cwd: temporaryFolder() });
      const { code, text } = await faultline(words.join(" "));
      expect(digestIn(text)).toBe(digestIn(outside.stdout));
      expect(code).toBe(0);
    });
  });
});
