/*
 * Makes small container images with Debian's umoci and busybox-static. They need neither root nor a container engine.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { Header, type HeaderData, Pax } from "tar/core";
import { programNamed } from "../../chaos/cluster/programs.ts";

/**
 * Files by their paths. A path that ends with a slash is a directory, and `linkpath` alone makes a symbolic link. Root
 * owns each file, and scripts and programs are executable, unless `uid`, `gid` or `mode` is given.
 */
export interface LayerFiles {
  readonly [path: string]: string | (HeaderData & { readonly content?: string | Uint8Array });
}

/** `config` has options of `umoci config`, such as `--config.cmd=sh` or `--config.user=app`. */
export interface ImageRecipe {
  readonly layers: readonly LayerFiles[];
  readonly config?: readonly string[];
}

/** @throws in CI, which must run every test */
export function whyNoImages(): string | undefined {
  const missing = ["umoci", "skopeo", "busybox"].find((name) => programNamed(name) === undefined);
  if (missing === undefined) return undefined;
  const reason = `${missing} is not installed (Debian packages umoci, skopeo and busybox-static)`;
  if (process.env["CI"] === "true") throw new Error(reason);
  return reason;
}

/** Returns a tar archive with the files in their order. */
export function tarOf(files: LayerFiles): Buffer {
  const blocks = Object.entries(files).flatMap(([path, file]) => {
    const { content = "", ...fields }: Exclude<typeof file, string> =
      typeof file === "string" ? { content: file } : file;
    const bytes = Buffer.from(content);
    const type = path.endsWith("/") ? "Directory" : fields.linkpath === undefined ? "File" : "SymbolicLink";
    const mode = type !== "File" || /^(?:#!|.ELF)/.test(bytes.toString("latin1", 0, 4)) ? 0o755 : 0o644;
    const data: HeaderData = { path, type, mode, uid: 0, gid: 0, size: bytes.length, mtime: new Date(1e12), ...fields };
    const block = Buffer.alloc(512);
    const needsPax = new Header(data).encode(block);
    return [...(needsPax ? [new Pax(data).encode()] : []), block, bytes, Buffer.alloc(-bytes.length & 511)];
  });
  return Buffer.concat([...blocks, Buffer.alloc(1024)]);
}

/** Adds an image to an OCI layout, which it creates if necessary. Equal recipes give equal digests. */
export function writeImage(layout: string, name: string, { layers, config = [] }: ImageRecipe): void {
  const umoci = (...words: string[]): unknown => execFileSync("umoci", words, { stdio: "pipe" });
  const [image, layerPath] = [`--image=${layout}:${name}`, `${layout}.layer`];
  mkdirSync(dirname(layout), { recursive: true });
  if (!existsSync(layout)) umoci("init", "--layout", layout);
  umoci("new", image);
  for (const files of layers) {
    writeFileSync(layerPath, tarOf(files));
    umoci("raw", "add-layer", "--no-history", image, layerPath);
    rmSync(layerPath);
  }
  umoci("config", "--no-history", "--created=2001-09-09T00:00:00Z", image, ...config);
}

/** Writes an image with BusyBox in `/bin` and the given files. Its users are `root`, `app` (1000) and `nobody`. */
export function writeBusyBoxImage(
  layout: string,
  name: string,
  { files = {}, config = [] }: { readonly files?: LayerFiles; readonly config?: readonly string[] } = {},
): void {
  const busyBox = programNamed("busybox") ?? "busybox";
  const applets = execFileSync(busyBox, ["--list"], { encoding: "utf8" }).trim().split("\n");
  const base: LayerFiles = {
    ...Object.fromEntries(applets.map((applet) => [`bin/${applet}`, { linkpath: "busybox" }])),
    "bin/busybox": { content: readFileSync(busyBox) },
    "etc/passwd": "root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n",
    "etc/group": "root:x:0:\napp:x:1000:\nnogroup:x:65534:\n",
    "home/app/": { uid: 1000, gid: 1000 },
    "root/": { mode: 0o700 },
    "tmp/": { mode: 0o1777 },
  };
  writeImage(layout, name, { layers: [base, files], config });
}
