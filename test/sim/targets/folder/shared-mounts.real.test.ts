/*
 * Machines that mount the same volume or folder.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { whyNoImages } from "../../../kit/images.ts";
import { whyNotNative } from "../../linux/native.ts";
import { composeFolder, runOf, sh } from "./single-runs.ts";

const bind = (source: string, target = `/${source}`) => ({ type: "bind", source, target, bind: {} });
const volume = (target: string, source?: string) => ({ type: "volume", source, target });
const service = (line: string, ...volumes: object[]) => ({ ...sh(`${line}; exec sleep 9999`), volumes });
const lack = whyNotNative() ?? whyNoImages();

describe.skipIf(lack)(`shared mounts${lack ? ` (${lack})` : ""}`, () => {
  test("services get the files of a task, and the writes of each other unless they have copies", async () => {
    const task = {
      ...sh(
        "mkdir /out/d; echo key >/out/d/k; ln -s d/k /out/l; chown 7 /out; cd /conf; rm gone; mv old new; echo 2 >>kept",
      ),
      volumes: [volume("/out", "keys"), bind("conf")],
    };
    const look = "ls /in; cat /in/seed /in/l /conf/kept /conf/new/a; ls /conf; stat -c %u /in; wc -l </in/d/n";
    const web = {
      ...service(`echo >>/in/d/n; sleep 1; echo $(${look}) $DB_PASSWORD`, volume("/in", "keys"), bind("conf")),
      environment: { DB_PASSWORD: "sesame77" },
      scale: 2,
      depends_on: { task: { condition: "service_completed_successfully" } },
    };
    const files = { "conf/gone": "", "conf/kept": "1\n", "conf/old/a": "a\n", singleton_driver_a: "" };
    const folder = composeFolder({ task, web }, files, { "out/seed": "seed\n", "in/hidden": "" });
    const seen = (writers: number) => new Array(2).fill(`d l seed seed key 1 2 a kept new 7 ${writers} ***`);
    const { lines, untested } = await runOf(folder);
    expect(lines).toEqual(seen(2));
    expect(untested.map(({ name }) => name)).toContain("of the disk at web-1:/conf, web-2:/conf, web-1:/in, web-2:/in");
    expect((await runOf(`${folder}:sharedVolumes=copies`)).lines).toEqual(seen(1));
  });

  test.for([1, 2])("the commands see a project of %i services, but not the volume inside it", async (scale) => {
    const web = {
      ...service(
        "echo $(ls lib deep/er; cd lib/..; pwd -P) >seen",
        bind(".", "/app"),
        volume("/app/lib"),
        volume("/app/deep/er"),
      ),
      working_dir: "/app",
      scale,
    };
    const files = {
      "lib/real": "",
      singleton_driver_a: "cd $TEST_DIR; touch lib/new; [ -O seen ] && cat seen; ls lib",
    };
    const folder = composeFolder({ web }, files, { "app/lib/built": "" });
    expect((await runOf(folder)).lines).toEqual(["deep/er: lib: built /app", "new", "real"]);
    expect(existsSync(join(folder, "seen"))).toBe(false);
  });

  test("a source inside another is a part of its tree, whose changes have points", async () => {
    const folder = composeFolder(
      {
        a: service("sleep 7; cd /spool; echo job >draft; ln draft new/job", bind("spool")),
        b: service("sleep 8; cat /in/job; rm -f /in/job", { ...bind("spool/new", "/in"), read_only: true }),
      },
      { singleton_driver_a: "sleep 3; ls $TEST_DIR/spool/new" },
    );
    expect(await runOf(folder)).toMatchObject({
      lines: ["job", expect.stringMatching(/Read-only/), "job"],
      points: ["a create /spool/draft", "a write /spool/draft", "a create /spool/new/job"],
    });
    const { lines } = await runOf(folder, [{ by: "kill", node: "a", point: 3 }]);
    expect(lines).toEqual([expect.stringMatching(/No such file/)]);
  });

  test("a power loss takes the writes of the only service, but not those of the commands", async () => {
    const folder = composeFolder(
      { db: service("[ -e /out/job ] || { sleep 7; cp /out/job /out/done; }", bind("var/out", "/out")) },
      { singleton_driver_a: "echo 1 >$TEST_DIR/var/out/job", eventually_a: "cd $TEST_DIR/var/out; grep -H . *" },
    );
    expect((await runOf(folder)).lines).toEqual(["done:1", "job:1"]);
    expect((await runOf(folder, [{ by: "powerLoss", node: "db", point: 99, loss: "all" }])).lines).toEqual(["job:1"]);
  });

  test("a cached first start hides no write to a shared mount", async () => {
    const first = (work: string) => ({
      ...sh(`[ -e /key ] || { for i in $(seq 500); do echo >/key; done; sleep 2; ${work}; }; exec /bin/httpd -f`),
      volumes: [bind("conf")],
    });
    const other = service("sleep 1; echo new >/conf/a; sleep 2; cat /conf/b", bind("conf"));
    const files = { "conf/a": "old\n", "conf/b": "old\n", singleton_driver_a: "" };
    expect((await runOf(composeFolder({ db: first("cp /conf/a /conf/b"), other }, files))).lines).toEqual(["new"]);
    const { details } = await runOf(composeFolder({ db: first("cp /conf/a /key"), other }, files));
    expect(details).toMatch(/unknown .*changes \/conf\/a, on which the cached first start of db/);
  });
});
