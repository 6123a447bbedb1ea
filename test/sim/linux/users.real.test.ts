/*
 * The users and the processes of a container.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { Container } from "../../../scenarios/targets/folder/container.ts";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { containerRootOf } from "../../../sim/linux/files/container-root.ts";
import { giveRoot } from "../../../sim/linux/files/root.ts";
import { NativeGuest, type Start } from "../../../sim/linux/guest.ts";
import { openImage } from "../../../sim/linux/images/image.ts";
import { prepareImages } from "../../../sim/linux/images/prepare.ts";
import { processor } from "../../../sim/linux/processor/current.ts";
import { ownPlatform } from "../../../sim/targets/folder/compose/platform.ts";
import { whyNoImages, writeBusyBoxImage } from "../../kit/images.ts";
import { builds } from "./builds.ts";
import { whyNotNative } from "./native.ts";

const [build, reason] = [builds(), whyNotNative() ?? whyNoImages()];
const folder = mkdtempSync(join(tmpdir(), "faultline-users-"));
const image = { name: "users:1", digest: "" };
const [root, app] = [
  { uid: 0, gid: 0, groups: [0] },
  { uid: 1000, gid: 1000, groups: [1000, 7] },
];

beforeAll(async () => {
  if (reason !== undefined) return;
  const content = readFileSync(build("users", "-static"));
  const files = {
    "usr/local/bin/users": { content },
    "bin/riscv": { content: Buffer.from(content.subarray(0, 64)).fill(243, 18, 19) },
    "bin/script": "#!/bin/bash\n",
    "bin/text": "words",
    "var/log/out": { linkpath: "/dev/stdout" },
  };
  writeBusyBoxImage(join(folder, "images"), image.name, { files });
  const digests = await prepareImages({
    platform: ownPlatform,
    folder,
    wanted: [{ service: "a", name: image.name }],
    onNote: () => undefined,
  });
  image.digest = digests.get(image.name) ?? expect.unreachable();
});
beforeEach(({ skip }) => skip(reason !== undefined, reason));
afterAll(() => rmSync(folder, { recursive: true }));

const sh = (script: string) => ["sh", "-c", script];

/** @param act runs after a virtual second */
function run(words: readonly string[], fields: Partial<Container> = {}, act?: (guest: NativeGuest) => void) {
  const container: Container = {
    ...{ image, words, variables: {}, directory: "/", user: root, hasInit: false, isRootReadOnly: false },
    ...{ mounts: [], hostname: "lone", aliases: [], stop: { signal: "SIGTERM", graceMs: 10_000 }, ...fields },
  };
  const machine = machineWithData();
  giveRoot(machine, containerRootOf(container, openImage(image.digest).root));
  const launch = (start: Start) => {
    const guest = new NativeGuest({ ...start, commands: [{ words, container: { ...container, role: "main" } }] });
    machine.timeline.later(1_000, () => act?.(guest));
    return guest;
  };
  const { exitCode, obstacle, lines, refusals } = runAlone(machine, launch, 5_000);
  return { exitCode, obstacle, lines, refusals };
}

test("a container follows the rules for users, and blames the simulator for none of their errors", () => {
  expect(run(["users"])).toEqual({ exitCode: 0, lines: ["done"], refusals: [] });
});

test("the files of the network agree with netlink, and localhost stays an address of IPv4", () => {
  const script =
    "route -n | tail -2; ip route; cat /sys/class/net/eth0/address; ip link | grep ether; head -2 /etc/hosts";
  expect(run(sh(script)).lines.map((line) => line.trim().replace(/\s+/g, " "))).toEqual([
    "0.0.0.0 0.0.0.0 0.0.0.0 U 0 0 0 eth0",
    "10.0.0.0 0.0.0.0 255.255.0.0 U 0 0 0 eth0",
    "default dev eth0",
    "10.0.0.0/16 dev eth0 scope link src 10.0.0.1",
    "02:00:0a:00:00:01",
    "link/ether 02:00:0a:00:00:01",
    "127.0.0.1 localhost",
    "::1 ip6-localhost ip6-loopback",
  ]);
});

test("Linux has the same rules", ({ skip }) => {
  const capabilities =
    "chown dac_override fowner fsetid kill setgid setuid setpcap net_bind_service net_raw sys_chroot mknod audit_write setfcap";
  const bound = `--bounding-set=-all,+${capabilities.replaceAll(" ", ",+")}`;
  // The program reads only the first sockets in /proc/net/unix, so it must not see those of other tests.
  const flags = ["--pid", "--ipc", "--net", "--kill-child", "--mount-proc", "setpriv", "--inh-caps=-all", bound];
  const outputOf = (...words: string[]) =>
    spawnSync("unshare", [...flags, ...words], { cwd: folder, encoding: "utf8" }).stdout;
  const facts = outputOf(...sh("cat /proc/self/uid_map /proc/self/status; findmnt -T ."));
  const isFit = /4294967295.*a80425fb.*NoNewPrivs:\t0(?!.*nosuid)/s.test(facts);
  skip(!isFit, "this needs root, a new namespace of processes, and setuid programs");
  expect(outputOf(build("users", "-static"))).toBe("done\n");
});

test.for<[string, string, Partial<Container>]>([
  ["echo $(id -G) $HOME $HOSTNAME $USER$TZ", "1000 7 /home/app lone", { user: app }],
  ["echo $HOME", "/", { user: { ...app, uid: 77 } }],
  ["su app -c 'id -u'", "1000", {}],
  ["echo $$ $PPID", "1 0", {}],
  ["echo $$ $PPID $(cat /proc/1/comm) >/proc/1/fd/1", "7 1 docker-init", { hasInit: true }],
  ["touch /var/log/out && chmod 666 /var/log/out && chown app /var/log/out && echo a >>/var/log/out", "a", {}],
  ["ulimit -n 65536; ulimit -n", "65536", { user: app }],
  ["echo $(ulimit -n) $(ulimit -Hn)", "100 200", { limits: { nofile: { soft: 100, hard: 200 } } }],
  ["echo 10.1.1.1 old >>/etc/hosts; test -f /.dockerenv && tail -n 1 /etc/hosts", "10.1.1.1 old", {}],
  ["httpd -p 127.0.0.1:80; httpd -p 81; echo $(netstat -ltn | awk '/LISTEN/ { print $4 }')", "127.0.0.1:80 :::81", {}],
])("`%s` prints %s", ([script, line, fields]) => {
  expect(run(sh(script), fields)).toMatchObject({ exitCode: 0, lines: [line] });
});

test.for<[string, number, string]>([
  ["gcc", 127, "the image has no such program in its PATH"],
  ["/usr/bin/gcc", 127, "the image lacks this file"],
  ["script", 127, "the image lacks its interpreter /bin/bash"],
  ["riscv", 126, `build it for linux/${processor.names.image}`],
  ["text", 126, "user 0 may not run this file"],
])("the command %s ends with %i, and says why", ([word, exitCode, text]) => {
  expect(run([word])).toMatchObject({ exitCode, lines: [expect.stringContaining(text)] });
});

test.for<[string, boolean, number, number | undefined]>([
  ["sleep 9; exit 1", false, 15, undefined],
  ["sleep 9; exit 1", false, 9, 137],
  ["trap 'exit 3' TERM; sleep 9 & wait", false, 15, 3],
  ["(trap '' TERM; sleep 9); exit 1", true, 15, 143],
  ["kill 1; sleep 9", true, 0, 143],
  ["kill -ABRT 1; sleep 9", false, 0, 134],
])("`%s` with init %s and signal %i has the exit code %s", ([script, hasInit, signal, exitCode]) => {
  expect(run(sh(script), { hasInit }, (guest) => guest.signal(signal))).toMatchObject({
    exitCode,
    obstacle: undefined,
  });
});

test("an open input keeps a shell alive, and another command runs beside it", () => {
  expect(run(["sh"]).exitCode).toBe(0);
  const seen: unknown[] = [];
  const outcome = run(["sh"], { keepsInputOpen: true }, (guest) =>
    guest.spawn(
      { words: sh("cat; echo $PPID; echo log >/proc/1/fd/1; exit 4"), container: { user: root, role: "exec" } },
      { onOutput: (bytes) => seen.push(`${bytes}`), onExit: ({ code }) => seen.push(code) },
    ),
  );
  expect({ ...outcome, seen }).toMatchObject({ exitCode: undefined, lines: ["0", "log"], seen: ["0\n", 4] });
});
