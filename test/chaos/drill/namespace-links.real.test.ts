/*
 * Links between network namespaces: which members receive data while links are cut, clogged, delayed and lossy.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { filterChange } from "../../../chaos/drill/link/packet-rules.ts";
import { unshared, whyNoNamespaces } from "./namespaces/why.ts";

test("a filter change first removes all old rules, in the same transaction", () => {
  const nothing = filterChange({ dropFrom: [], dropDataFrom: [], lossPpm: 0, redirects: [] });
  expect(nothing.split("\n").filter((line) => line !== "" && !line.startsWith("flush "))).toEqual([]);
  const all = filterChange({
    dropFrom: ["10.99.1.11", "10.99.1.12"],
    dropDataFrom: ["10.99.1.13"],
    lossPpm: 20_000,
    redirects: [{ from: { host: "10.99.1.12", port: 2_380 }, to: { host: "10.99.1.1", port: 4_000 } }],
  });
  expect(all).toContain("add element ip faultline cut { 10.99.1.11, 10.99.1.12 }");
  expect(all).toContain("add element ip faultline cutdata { 10.99.1.13 }");
  expect(all).toContain("numgen random mod 1000000 < 20000 drop");
  expect(all).toContain("ip daddr 10.99.1.12 tcp dport 2380 dnat to 10.99.1.1:4000");
  expect(all.indexOf("flush")).toBeLessThan(all.indexOf("add"));
});

describe.skipIf(whyNoNamespaces !== undefined)(`with network namespaces ${whyNoNamespaces ?? ""}`, () => {
  test("links are cut in one and both directions, clogged, delayed and lossy, and the machine's network does not change", () => {
    const before = execFileSync("ip", ["-oneline", "link"], { encoding: "utf8" });
    const directory = mkdtempSync(join(tmpdir(), "faultline-links-"));
    const [program = "", ...flags] = unshared();
    const script = new URL("namespaces/links-inside.ts", import.meta.url).pathname;
    try {
      const ran = spawnSync(program, [...flags, process.execPath, script, directory], {
        encoding: "utf8",
      });
      expect(ran.stderr).toBe("");
      expect(JSON.parse(ran.stdout)).toEqual({
        interfaces: ["c0", "c1", "c2", "clients", "lo", "p0", "p1", "p2", "peers"],
        "one way: b hears a": false,
        "one way: c reaches b": true,
        "healed: what was lost is sent again": true,
        "both ways: b hears a": false,
        "both ways: a hears b": false,
        "both ways: c hears b": true,
        "clogged: b has all of it": false,
        "unclogged: b has all of it": true,
        law: "delay 5..9 ms by a proxy, 0 ppm of packets lost",
        "delayed and cut: b hears a": false,
        "all is lost: b hears c": false,
        "interfaces for the next run": ["lo"],
      });
    } finally {
      rmSync(directory, { recursive: true });
    }
    expect(execFileSync("ip", ["-oneline", "link"], { encoding: "utf8" })).toBe(before);
  });
});
