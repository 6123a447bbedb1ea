/*
 * Each computer that cannot run native guests is told its own reason, and a remedy.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { containerCommand, type HostFacts, whyUnsuitable, wslCommand } from "../../../../sim/linux/host.ts";
import { processor } from "../../../../sim/linux/processor/current.ts";
import { ownPlatform } from "../../../../sim/targets/folder/compose/platform.ts";
import { otherProcessor } from "./processors.ts";

const suitable: HostFacts = {
  platform: "linux",
  arch: "arm64",
  release: "6.12.5-linuxkit",
  kernelProcessor: "aarch64",
  pageBytes: 4_096,
  addressBits: 48,
  cpuInfo: "processor\t: 0\nFeatures\t: fp asimd evtstrm aes pmull sha1 sha2 crc32 atomics\n",
};

test.for<Partial<HostFacts>>([
  {},
  { release: "7.0.1" },
  { kernelProcessor: undefined, pageBytes: undefined, addressBits: undefined, cpuInfo: undefined },
  { arch: "x64", kernelProcessor: "x86_64", release: "5.15.167.4-microsoft-standard-WSL2", addressBits: 47 },
])("no fact rules out a computer with %j", (facts) => {
  expect(whyUnsuitable({ ...suitable, ...facts })).toBeUndefined();
});

test.for<[Partial<HostFacts>, RegExp]>([
  [{ platform: "darwin" }, /this is macOS; .* `docker run /],
  [{ platform: "win32" }, /this is Windows; .* `wsl --install`/],
  [{ platform: "freebsd" }, /this is freebsd; .* virtual machine/],
  [{ release: "4.4.0-19041-Microsoft" }, /WSL 1 lacks; .* `wsl --set-version/],
  [{ arch: "s390x", kernelProcessor: "s390x" }, /this Node is for s390x; use a computer/],
  [{ arch: "arm" }, /this Node is for arm; use a Node and programs for arm64/],
  [{ arch: "x64" }, /^an emulator runs this Node for x86-64 on arm64, .* `--platform linux\/arm64`/],
  [{ kernelProcessor: "x86_64", release: "6.1.0", addressBits: 39 }, /^an emulator .* `--platform linux\/amd64`/],
  [{ arch: "x64", kernelProcessor: undefined, cpuInfo: "vendor_id\t: VirtualApple\n" }, /^Rosetta .*linux\/arm64/],
  [{ release: "6.8.0-1021-azure" }, /needs Linux 6\.12 or later \(this is 6\.8\.0-1021-azure\); boot a kernel/],
  [{ release: "5.15.0" }, /needs Linux 6\.12 or later/],
  [{ pageBytes: 65_536 }, /needs pages of 4 KiB \(this kernel has 64 KiB\); boot/],
  [{ addressBits: 39 }, /needs addresses of 48 bits \(this kernel gives 39\); boot/],
  [{ release: "6.6.51", pageBytes: 16_384 }, /needs Linux 6\.12 .* and pages of 4 KiB/],
  [{ cpuInfo: "Features\t: fp asimd aes pmull sha1 sha2 crc32\n" }, /processor lacks atomics; use another computer/],
])("a computer with %j is told its reason", ([facts, message]) => {
  expect(whyUnsuitable({ ...suitable, ...facts })).toMatch(message);
});

test.for([containerCommand, wslCommand])("the manual has the same command as the message: %s", (command) => {
  expect(readFileSync(new URL("../../../../docs/README.md", import.meta.url), "utf8")).toContain(command);
});

test("a platform fits under each name of this computer's processor, and under no other", () => {
  const { image, linux } = processor.names;
  const fitting = ["linux", `linux/${image}`, `linux/${image}/v8`, `linux/${linux}`];
  const others = [`linux/${otherProcessor.names.image}`, `linux/${image}be`, `windows/${image}`, "linux/arm/v7"];
  expect([...fitting, ...others].filter(ownPlatform.runs)).toEqual(fitting);
});
