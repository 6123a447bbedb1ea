/*
 * The program in `probe/` prints the same on Linux and as a guest.
 */
import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { BuiltPackage } from "../../../sim/go/compile/build-package.ts";
import { oldestGo } from "../../../sim/go/compile/go/go-releases.ts";
import { loneMachine } from "../../../sim/go/wasm/program.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "./go.ts";
import { compiled, LoneGuest } from "./lone-guest.ts";

const topics = [
  "files",
  "modes",
  "links",
  "devices",
  "locks",
  "mappings",
  "streams",
  "addresses",
  "datagrams",
  "local sockets",
  "signals",
  "errors",
];
const source = join(import.meta.dirname, "probe");
/** A guest is an ordinary user. Root would ignore the modes of files. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
const whyNot = process.platform === "linux" ? whyNoGo() : "this is not Linux";

describe.skipIf(whyNot)(`with Go on Linux${whyNot ? ` (${whyNot})` : ""}`, () => {
  let built: BuiltPackage;
  let folder: string;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "faultline-probe-"));
    chmodSync(folder, 0o755);
    built = await compiled(source);
    const env = { ...process.env, CGO_ENABLED: "0", GOTOOLCHAIN: `go${oldestGo}`, GOFLAGS: "-buildvcs=false" };
    execFileSync("go", ["build", "-o", join(folder, "probe"), "."], { cwd: source, env });
  }, buildMsMax);
  afterAll(() => rmSync(folder, { recursive: true }));

  test.for(topics)("a guest finds %s as on Linux", (topic) => {
    const empty = temporaryFolder();
    chmodSync(empty, 0o777);
    const onLinux = execFileSync(join(folder, "probe"), [topic, empty], { encoding: "utf8", ...user });
    const guest = new LoneGuest(built, loneMachine(0), [topic, "/tmp"]);
    expect(guest.run().join("\n")).toBe(onLinux.trimEnd());
    expect(guest.exitCode).toBe(0);
  });
});
