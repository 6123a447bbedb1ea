/*
 * Containers that mount the same volume or folder.
 */

import { join } from "node:path";
import { expect, test } from "vitest";
import { baselinesOf } from "../../../scenarios/folder/search/plans.ts";
import { guestOfTarget } from "../../../sim/campaign/guest-targets.ts";
import { guestScope } from "../../../sim/guest/scope.ts";
import { keptFolder } from "../../../sim/guest/servers/folder/subject.ts";
import { subjectOf } from "../../../sim/guest/subject-of.ts";
import { defaultMode } from "../../../sim/scope.ts";
import { whyNoImages, writeBusyBoxImage } from "../../kit/images.ts";
import { whyNotNative } from "../native/native.ts";
import { folderWith } from "./scripts.ts";

const serviceOf = (script: string, target: string) => ({
  image: "app:1",
  command: ["sh", "-ec", script],
  environment: { LAST: null, DB_PASSWORD: "sesame77" },
  volumes: [
    { type: "volume", source: "keys", target },
    { type: "bind", source: "conf", target: "/conf" },
  ],
});

async function detailsWith(folder: string, last: string): Promise<string> {
  const guest = (await guestOfTarget(`${folder}:LAST=${last}`)) ?? expect.unreachable();
  const [plan = expect.unreachable()] = baselinesOf(keptFolder(guest.folder ?? expect.unreachable()), 1);
  const { checks } = await guestScope.run(subjectOf(guest).complete(plan), defaultMode);
  return checks.map(({ verdict, detail }) => `${verdict} ${detail}`).join("\n");
}

test.skipIf(whyNotNative() ?? whyNoImages())(
  "services get the files of a task, but no writes of each other",
  async () => {
    const task = serviceOf(
      "mkdir /out/d; echo key >/out/d/k; ln -s d/k /out/l; chown 7 /out; cd /conf; rm gone; mv old new; echo 2 >>kept",
      "/out",
    );
    const web = {
      ...serviceOf(
        "echo $(ls /in; cat /in/seed /in/l /conf/kept /conf/new/a; ls /conf; stat -c %u /in) $DB_PASSWORD >/notes/seen; mkdir -p /in/d; $LAST; sleep 999",
        "/in",
      ),
      scale: 2,
      depends_on: { task: { condition: "service_completed_successfully" } },
    };
    const folder = folderWith({
      ...{ "conf/gone": "", "conf/kept": "1\n", "conf/old/a": "a\n" },
      "compose.json": JSON.stringify({ services: { task, web } }),
      singleton_driver_a: "cat /notes/seen; exit 1",
    });
    writeBusyBoxImage(join(folder, "images"), "app:1", { files: { "out/seed": "seed\n", "in/hidden": "" } });
    expect(await detailsWith(folder, "true")).toContain("d l seed seed key 1 2 a kept new 7 ***");
    expect(await detailsWith(folder, "touch /in/x")).toMatch(
      /unknown .*web-\d changes \/in\/x, which web-\d also mounts/,
    );
  },
);

test.skipIf(whyNotNative() ?? whyNoImages())("a mount of the project may only lack unused writes", async () => {
  const bind = (source: string, target = `/${source}`) => ({ type: "bind", source, target, bind: {} });
  const db = {
    ...serviceOf("sleep 0.5; chown 7 /new; echo | tee /new/x /old/x /old/log /covered/x; sleep 999", "/in"),
    volumes: [bind("new"), bind("old"), bind("covered")],
  };
  const web = {
    ...serviceOf("cd /app; exec <old/log; sleep 1; $LAST; echo looked >/notes/seen; sleep 999", "/in"),
    volumes: [bind(".", "/app"), { type: "volume", target: "/app/covered" }],
  };
  const folder = folderWith({
    ...{ "old/kept": "", "old/log": "" },
    "compose.json": JSON.stringify({ services: { db, web } }),
    singleton_driver_a: "cat /notes/seen; exit 1",
  });
  writeBusyBoxImage(join(folder, "images"), "app:1", {});
  expect(await detailsWith(folder, "ls . covered old/kept")).toMatch(/violated .*: looked/);
  for (const [last, path] of Object.entries({
    "cat new/x": "new",
    "cat old/x": "old/x",
    "ls old": "old",
    cat: "old/log",
  }))
    expect(await detailsWith(folder, last)).toMatch(
      new RegExp(`unknown .*web looks at /app/${path}, which db .*=copies`),
    );
});
