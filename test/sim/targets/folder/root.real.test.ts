/*
 * The writable root of a service, above an image and above the files of this computer.
 */

import assert from "node:assert";
import { chmodSync, existsSync, readdirSync, readFileSync, symlinkSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import { crashStatesOf } from "../../../../scenarios/disk/crash-states.ts";
import type { Container, Mount } from "../../../../scenarios/targets/folder/container.ts";
import { writeMemberFiles } from "../../../../sim/cli/member-files.ts";
import { machineWithData, runAlone } from "../../../../sim/linux/alone.ts";
import { Project } from "../../../../sim/linux/files/project.ts";
import { rootOf } from "../../../../sim/linux/files/root.ts";
import { NativeGuest } from "../../../../sim/linux/guest.ts";
import { prepareImages } from "../../../../sim/linux/images/prepare.ts";
import type { Shell } from "../../../../sim/targets/folder/commands.ts";
import { ownPlatform } from "../../../../sim/targets/folder/compose/platform.ts";
import { withImageDates } from "../../../../sim/targets/folder/container/image-dates.ts";
import { setUpRoot } from "../../../../sim/targets/folder/root.ts";
import { nodeFilesOf } from "../../../../sim/world/node-files.ts";
import { whyNoImages, writeBusyBoxImage } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { folderWith } from "./scripts.ts";

function serviceOf(container: Container | undefined, shell: Shell) {
  const machine = machineWithData();
  setUpRoot(machine, container, shell);
  /** Each call is a new start. Returns its output. */
  const run = (...script: string[]): readonly string[] => {
    const commands = [{ ...shell, words: ["/bin/sh", "-c", script.join("\n")] }];
    const { lines, obstacle } = runAlone(machine, (start) => new NativeGuest({ ...start, commands }), 60_000);
    expect(obstacle).toBeUndefined();
    return lines.map((line) => line.replace(/.*: /, ""));
  };
  return { machine, tree: machine.disk.tree, run };
}

let digest: string | undefined;

async function containerWith(changes: Partial<Container> = {}) {
  const name = "app:1";
  if (digest === undefined) {
    const folder = temporaryFolder({});
    const files = { "srv/a": "old\n", "srv/b": { type: "Link", linkpath: "srv/a" }, "db/seed": "seed\n" } as const;
    writeBusyBoxImage(join(folder, "images"), name, {
      files: { ...files, "run/": {}, "opt/": {}, "var/run": { linkpath: "../run" } },
    });
    digest = (
      await prepareImages({ platform: ownPlatform, folder, wanted: [{ service: "a", name }], onNote: () => undefined })
    ).get(name);
  }
  assert(digest);
  const container: Container = {
    ...{ image: { name, digest }, words: [], variables: {}, directory: "/", user: { uid: 0, gid: 0, groups: [] } },
    ...{ hasInit: false, isRootReadOnly: false, mounts: [], hostname: "a", aliases: [] },
    stop: { signal: "SIGTERM", graceMs: 0 },
    ...changes,
  };
  return serviceOf(container, { directory: container.directory, container: { ...container, role: "main" } });
}

const volume: Mount = { type: "volume", path: "/db", copiesImage: true, isReadOnly: false };
const [busy, readOnly] = ["Device or resource busy", "Read-only file system"];
const lack = whyNotNative() ?? whyNoImages();

describe.skipIf(lack)(`the root of a service${lack ? ` (${lack})` : ""}`, () => {
  test("an open file sees a write through its other name, which a power loss undoes", async () => {
    const { run, tree } = await containerWith({ directory: "/new/work" });
    expect(run("pwd; exec 3</srv/a; echo new >>/srv/b; cat <&3; rm -r /db")).toEqual(["/new/work", "old", "new"]);
    tree.losePower({ below: () => 0 }, "all");
    expect(run("cat /srv/a /db/seed; stat -c %h /srv/b")).toEqual(["old", "seed", "2"]);
  });

  test("a restart keeps the root, and empties the memory", async () => {
    const secret: Mount = {
      type: "text",
      path: "/run/s/key",
      text: "key\n",
      permissions: 0o400,
      uid: 0,
      gid: 0,
      isReadOnly: true,
    };
    const { run } = await containerWith({ mounts: [{ type: "tmpfs", path: "/var/run", isReadOnly: false }, secret] });
    expect(run("touch /x /run/x /dev/shm/x; echo 1.2.3.4 x >>/etc/hosts; grep -c x$ /etc/hosts")).toEqual(["1"]);
    expect(run("ls /x /run/x /dev/shm/x 2>&-; grep -c x$ /etc/hosts; cat /run/s/key")).toEqual(["/x", "0", "key"]);
  });

  test("a volume is a file system of its own", async () => {
    const { run } = await containerWith({ mounts: [volume, { ...volume, path: "/srv", copiesImage: false }] });
    expect(run("ls /srv; cat /db/seed; ln /db/seed /x; rm -r /db; ls /db; grep -c ' /db ' /proc/mounts")).toEqual([
      ...["seed", "Invalid cross-device link", busy, "1"],
    ]);
  });

  test("a read-only root refuses each change outside its mounts", async () => {
    const { run } = await containerWith({ isRootReadOnly: true, mounts: [volume] });
    const changes = ["mkdir /x", "echo >>/srv/a", "rm -f /srv/a", "chmod 0 /srv/a", "chown 1 /srv/a", "touch /srv/a"];
    expect(run(...changes, "touch /db/x /dev/shm/x $ANTITHESIS_OUTPUT_DIR/x")).toEqual(changes.map(() => readOnly));
  });

  test("a bind mount looks equal in two checkouts, and its real files stay as they are", async () => {
    const digests = new Set<unknown>();
    for (const mode of [0o664, 0o640]) {
      const realPath = temporaryFolder({ f: "real\n" });
      chmodSync(join(realPath, "f"), mode);
      symlinkSync("/srv/a", join(realPath, "link"));
      const { run, machine } = await containerWith({
        user: { uid: 7, gid: 8, groups: [] },
        mounts: [
          { type: "bind", path: "/app", realPath, isReadOnly: false },
          { type: "bind", path: "/etc/f", realPath: join(realPath, "f"), isReadOnly: true },
        ],
      });
      const lines = run(
        "cd /app; stat -c '%i %Y' . f; stat -c %u:%g:%a f; echo new >f; cat f link /etc/f; rm link; >/etc/f",
      );
      expect(lines.slice(2)).toEqual(["7:8:644", "new", "old", "real", readOnly]);
      expect([readdirSync(realPath), readFileSync(join(realPath, "f"), "utf8")]).toEqual([["f", "link"], "real\n"]);
      expect(rootOf(machine)?.host.opened).toEqual(new Set([join(realPath, "f")]));
      digests.add(machine.timeline.digest);
    }
    expect(digests.size).toBe(1);
  });

  test("a write to a file above 1 GiB ends the run, and names the remedy", async () => {
    const realPath = temporaryFolder({ f: "" });
    truncateSync(join(realPath, "f"), 2 ** 30 + 1);
    const { machine } = await containerWith({ mounts: [{ type: "bind", path: "/app", realPath, isReadOnly: false }] });
    const commands = [{ directory: "/", words: ["/bin/sh", "-c", "echo >>/app/f"] }];
    expect(runAlone(machine, (start) => new NativeGuest({ ...start, commands }), 1_000).obstacle).toMatch(
      /^sh on lone needs to write to \/app\/f, which has more than 1 GiB, .*; use a smaller file/,
    );
  });

  test("an entry point can add to /dev, and change a bound file after it has dropped root", async () => {
    const realPath = temporaryFolder({ f: "real\n" });
    const { run } = await containerWith({ mounts: [{ type: "bind", path: "/app", realPath, isReadOnly: false }] });
    const asUser = "su app -c 'echo new >>f; >g; cat f; >of-root'";
    expect(run("cd /app; ln -s null /dev/log; echo lost >/dev/log; >of-root", asUser)).toEqual([
      "real",
      "new",
      "Permission denied",
    ]);
  });

  test("the build of an image counts for the date of its runs", async () => {
    const container = rootOf((await containerWith()).machine)?.container;
    assert(container);
    const folder = readTestFolder(folderWith({ singleton_driver_a: "", eventually_a: "", Procfile: "a: true" }));
    const datesAt = (nowMs: number) =>
      withImageDates({ ...folder, services: folder.services.map((it) => ({ ...it, container })) }, nowMs).certificates;
    expect([datesAt(0), datesAt(2e12)]).toMatchObject([[], [{ fromMs: Date.parse("2001-09-09"), image: "app:1" }]]);
  });

  test("damage reaches only written files, and --files has the changes and the volumes", async () => {
    const { run, tree } = await containerWith({ mounts: [volume] });
    const [files, out] = [nodeFilesOf(tree), join(temporaryFolder({}), "out")];
    run("chown 5:6 /srv/a; rm /bin/vi; echo new >/db/x");
    expect(files.written().map(({ path }) => path)).toEqual(["/db/x"]);
    writeMemberFiles(out, new Map([["a", tree.copy().root]]));
    const textOf = (path: string): string => readFileSync(join(out, path), "utf8");
    expect(["a/srv/b", "a/db/seed", "a/db/x"].map(textOf)).toEqual(["old\n", "seed\n", "new\n"]);
    expect(textOf("a.changes.txt")).toMatch(/0644 5:6 \/srv\/a\n.*removed \/bin\/vi\n/s);
    files.reset();
    expect(run("ls /db; ls /bin/vi")).toEqual(["seed", "/bin/vi"]);
  });

  test("a line of a Procfile changes only its own view of this computer", () => {
    const directory = temporaryFolder({ f: "real\n" });
    const { run, tree } = serviceOf(undefined, { directory, project: Project.around(directory) });
    const state = "/var/lib/faultline-test";
    expect(
      run(`find /var/log -type f; mkdir ${state} __pycache__; >__pycache__/c; mv f ${state}; rmdir /data; sync`),
    ).toEqual([busy]);
    expect(run(`cat ${state}/f; ls; echo cached >__pycache__/c`)).toEqual(["real", "__pycache__"]);
    expect(crashStatesOf(tree, 9).states).toEqual([]);
    expect([existsSync(state), readdirSync(directory)]).toEqual([false, ["f"]]);
  });
});
