/*
 * Connections to localhost that reach another machine.
 */
import { describe, expect, test } from "vitest";
import { whyNoImages } from "../../../kit/images.ts";
import { whyNotNative } from "../../linux/native.ts";
import { folderWith } from "./scripts.ts";
import { composeFolder, runOf, sh } from "./single-runs.ts";

const lack = whyNotNative() ?? whyNoImages();
const server = sh("exec nc -ll -p 80 -e hostname");

describe.skipIf(lack)(`localhost${lack ? ` (${lack})` : ""}`, () => {
  test("a published port answers at the addresses of its entry", async () => {
    const folder = composeFolder(
      {
        a: { ...server, scale: 2, ports: [{ published: "81-83", target: 80 }], dns_search: [""], hostname: "" },
        b: { ...server, ports: [{ published: "81", target: 80, host_ip: "127.0.0.1" }] },
        c: {
          ...sh('sleep 1; for to in "host 82" "host 81" "localhost 82"; do nc $to 2>&- || echo no; done; sleep 999'),
          extra_hosts: ["host=host-gateway"],
        },
      },
      {
        singleton_driver_a:
          'for to in "localhost 81" "::1 81" "::1 82" "0.0.0.0 83"; do busybox nc $to 2>&- || echo no; done',
      },
    );
    expect((await runOf(folder)).lines).toEqual(["a-1", "no", "no", "b", "no", "a-1", "a-2"]);
  });

  const files = {
    "www/index.html": "hello\n",
    singleton_driver_a: "busybox wget -qO- http://localhost:8080/",
    eventually_a: "",
  };
  const web = { ...sh("exec httpd -f -h /www"), ports: [{ published: "8080", target: 80 }] };
  const Procfile = "web: exec busybox httpd -f -p 127.0.0.1:8080 -h $TEST_DIR/www";
  test.for([
    ["a published port", () => composeFolder({ web }, files, files)],
    ["a shared localhost", () => `${folderWith({ ...files, Procfile })}:localhost=shared`],
  ] as const)("a request through %s has points, and a fault interrupts it", async ([, targetOf]) => {
    const target = targetOf();
    const { lines, points } = await runOf(target);
    expect([lines, points?.slice(0, 2)]).toEqual([["hello"], ["test send web", "web send test"]]);
    for (const by of ["lostReply", "kill"] as const) {
      const { verdict, lines = [] } = await runOf(target, [{ by, node: "web", point: 1 }]);
      expect([verdict, lines]).toEqual(["holds", [expect.stringMatching(/^wget: error/)]]);
    }
  });
});
