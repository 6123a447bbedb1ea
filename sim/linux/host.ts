/*
 * Compares this computer with what native guests require. A trial guest would fail on most unsuitable computers too, but
 * its failure does not show the reason.
 */
import { readFileSync } from "node:fs";
import { release } from "node:os";
import { unlessFailsWith } from "../../reports/host/paths.ts";
import { get64, pageBytes } from "./bytes.ts";
import { processors } from "./processor/current.ts";

/** An absent fact is unknown, and rules nothing out. */
export interface HostFacts extends Pick<NodeJS.Process, "platform" | "arch"> {
  /** Of the kernel. */
  readonly release: string;
  /** The kernel's own name of the processor. An emulator changes the answer of uname(2), but not this one. */
  readonly kernelProcessor?: string | undefined;
  readonly pageBytes?: number | undefined;
  readonly addressBits?: number | undefined;
  /** The text of /proc/cpuinfo. */
  readonly cpuInfo?: string | undefined;
}

/** The second volume hides the native libraries that npm has installed for macOS. The third keeps the reports. */
export const containerCommand = `docker run --rm -it -v "$PWD:/work" -v /work/node_modules -v /tmp/faultline:/tmp/faultline -e TMPDIR=/tmp/faultline -w /work node:26 sh -c 'npm install && npx faultline "$@"' sh ARGUMENTS`;
/** For the shell that `wsl` opens. The shells of Windows would treat the quotes of the arguments differently. */
export const wslCommand = "npm install && npx faultline ARGUMENTS";

const auxiliaryKeys = { pageBytes: 6, randomBytesAt: 25 } as const;
const ofContainers = "a container has the kernel of its host, or of Docker's virtual machine";

/** Reads no file that an ordinary user cannot read, and works without /proc. */
export function hostFactsOf({ platform, arch }: Pick<HostFacts, "platform" | "arch">): HostFacts {
  const read = (path: string) => unlessFailsWith(["ENOENT", "EACCES", "EPERM"], () => readFileSync(`/proc/${path}`));
  const vector = read("self/auxv") ?? Buffer.alloc(0);
  const values = new Map<number, number>();
  for (let at = 0; at + 16 <= vector.length; at += 16) values.set(get64(vector, at), get64(vector, at + 8));
  // These bytes lie on the first stack, which the kernel puts near the highest address.
  const stackAt = values.get(auxiliaryKeys.randomBytesAt);
  return {
    platform,
    arch,
    release: release(),
    kernelProcessor: read("sys/kernel/arch")?.toString().trim(),
    pageBytes: values.get(auxiliaryKeys.pageBytes),
    addressBits: stackAt?.toString(2).length,
    cpuInfo: read("cpuinfo")?.toString(),
  };
}

/** Returns the reason and a remedy, as words that can follow "but". Undefined if no fact rules native guests out. */
export function whyUnsuitable(host: HostFacts): string | undefined {
  if (host.platform !== "linux") return `that needs Linux, and ${otherSystemText(host)}`;
  // The kernels of WSL 2 have this word in lower case.
  if (host.release.endsWith("-Microsoft"))
    return "that needs a Linux kernel, which WSL 1 lacks; convert this distribution with `wsl --set-version NAME 2`";
  const own = processors.find(({ names }) => names.node === host.arch);
  const real = processors.find(({ names }) => names.linux === host.kernelProcessor);
  if (own === undefined) {
    const supported = processors.map(({ names }) => names.text).join(" or ");
    const remedy = real ? `use a Node and programs for ${real.names.text}` : "use a computer with such a processor";
    return `that needs ${supported}, and this Node is for ${host.arch}; ${remedy}`;
  }
  const isRosetta = /^vendor_id\s*: VirtualApple/m.test(host.cpuInfo ?? "");
  const emulating = processors.find((other) => other !== own && (isRosetta || other === real));
  if (emulating === undefined) return whyInsufficient(host, own);
  const { text, image } = emulating.names;
  return (
    `${isRosetta ? "Rosetta" : "an emulator"} runs this Node for ${own.names.text} on ${text}, and cannot trace programs; ` +
    `use a Node and programs for ${text}, as in a container with \`--platform linux/${image}\``
  );
}

function otherSystemText({ platform }: HostFacts): string {
  if (platform === "darwin") return `this is macOS; run Faultline in a Linux container with \`${containerCommand}\``;
  if (platform === "win32")
    return `this is Windows; set up WSL 2 with \`wsl --install\`, open its shell with \`wsl\`, install Node there, and run \`${wslCommand}\``;
  return `this is ${platform}; run Faultline in a virtual machine with Linux`;
}

/** Names all that the kernel lacks at once, so that a user changes it only once. */
function whyInsufficient(host: HostFacts, { names, requirements }: (typeof processors)[number]): string | undefined {
  const { linux, addressBits, features } = requirements;
  const present = /^(?:flags|Features)\s*:(.*)/m.exec(host.cpuInfo ?? "")?.[1]?.split(" ") ?? features;
  const missing = features.filter((feature) => !present.includes(feature));
  if (missing.length > 0)
    return `this ${names.text} processor lacks ${missing.join(", ")}; use another computer, or let a virtual machine show all features of its host`;
  const lacks: string[] = [];
  if (linux !== undefined && isOlder(host.release, linux))
    lacks.push(`Linux ${linux.join(".")} or later (this is ${host.release})`);
  if (host.pageBytes !== undefined && host.pageBytes !== pageBytes)
    lacks.push(`pages of ${pageBytes / 1_024} KiB (this kernel has ${host.pageBytes / 1_024} KiB)`);
  if (host.addressBits !== undefined && host.addressBits < addressBits)
    lacks.push(`addresses of ${addressBits} bits (this kernel gives ${host.addressBits})`);
  if (lacks.length === 0) return undefined;
  return `on ${names.text} that needs ${lacks.join(" and ")}; boot a kernel such as the default one of Debian 13, or use a virtual machine with it (${ofContainers})`;
}

function isOlder(kernel: string, [majorMin, minorMin]: readonly [number, number]): boolean {
  const [major = majorMin, minor = minorMin] = kernel.match(/\d+/g)?.map(Number) ?? [];
  return major < majorMin || (major === majorMin && minor < minorMin);
}
