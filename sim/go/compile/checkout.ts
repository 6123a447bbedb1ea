/*
 * Makes the build of an etcd checkout contain what `go build` takes from it on Linux. Each edit is compiled or refused,
 * except in the few files that the simulator must replace, which a note names.
 */
import { copyFileSync, existsSync, lstatSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute, join, relative } from "node:path";
import { BuildError } from "./go/build-error.ts";
import { type Listed, listFlags, packagesInOutput } from "./go/listed-packages.ts";
import type { Toolchain } from "./go/toolchain.ts";
import { changeOf, codeOf, onLinux, useLinuxFiles } from "./linux-files.ts";
import type { Overlay } from "./overlay.ts";
import { type EtcdSource, serverModule, vendorFoldersOf } from "./sources/etcd-source.ts";
import { sourceFilesOf } from "./sources/source-files.ts";

/** The files of etcd and bbolt that need calls of Linux, or have its limits. Their packages have others for WebAssembly. */
const needsLinux =
  /\/(?:fileutil\/(?:lock_linux|preallocate_unix|sync_linux)|transport\/sockopt_unix|netutil\/routes_linux|osutil\/signal_linux|runtime\/fds_linux|backend\/config_linux|bbolt\/(?:internal\/common\/)?bolt_(?:linux|\w+64))\.go$/;
const stockMain = 'packagemainimport("os""go.etcd.io/etcd/server/v3/etcdmain")funcmain(){etcdmain.Main(os.Args)}';
const isCode = (name: string): boolean => /^[^._].*(?<!_test)\.go$/.test(name);

/** Adds the checkout's own package `main` to `work`, whose main.go then calls it. The stock one does the same as that file. */
export function copyMainPackage({ replacements }: EtcdSource, work: string): void {
  const folder = replacements.get(serverModule);
  if (folder === undefined) return;
  const texts = readdirSync(folder)
    .filter(isCode)
    .map((name) => ({ name, text: readFileSync(join(folder, name), "utf8") }));
  if (texts.every(({ text }) => text.replace(/\/\/(?!go:).*|\s/g, "") === stockMain)) return;
  const starter = readFileSync(join(work, "main.go"), "utf8")
    .replace("etcdmain.Main(os.Args)", "mainOfCheckout()")
    .replace(/"\S+etcdmain"/, "_ $&");
  writeFileSync(join(work, "main.go"), starter);
  for (const { name, text } of texts) {
    const renamed = text.replace(/^func\s+main\s*\(/m, "func mainOfCheckout(");
    writeFileSync(join(work, name === "main.go" ? "main.of-checkout.go" : name), renamed);
  }
}

/** `go mod vendor` leaves out a file that is a symbolic link. */
export function copyLinkedFiles(source: EtcdSource, work: string): void {
  for (const [module, folder] of localModulesOf(source)) {
    for (const file of sourceFilesOf(folder).filter((path) => lstatSync(path).isSymbolicLink())) {
      const copy = join(work, "vendor", module, relative(folder, file));
      if (existsSync(dirname(copy))) copyFileSync(file, copy);
    }
  }
}

/** The build takes the published dependencies, so it would ignore an edit in the checkout's vendor folder. @throws BuildError */
export function refuseEditedVendor({ name }: EtcdSource, work: string): void {
  for (const vendor of vendorFoldersOf(name)) {
    const edited = sourceFilesOf(vendor).find((file) => {
      const published = join(work, "vendor", relative(vendor, file));
      return (
        existsSync(dirname(published)) && !(existsSync(published) && readFileSync(published).equals(readFileSync(file)))
      );
    });
    if (edited === undefined) continue;
    const remedy = 'put the changed module behind a "replace" line, and run "go mod vendor" or move the folder aside';
    throw new BuildError(
      `etcd@${name}: ${edited} differs from its module, and Faultline builds without that folder; ${remedy}`,
    );
  }
}

/**
 * Gives the packages of the checkout their files for Linux. The compiler refuses those that cannot run in the simulator.
 *
 * @returns the files that stay left out, by their paths in the checkout
 */
export async function takeLinuxFiles(
  source: EtcdSource,
  go: Toolchain,
  work: string,
  overlay: Overlay,
): Promise<string[]> {
  const list = async (variables: NodeJS.ProcessEnv, ...args: readonly string[]) =>
    packagesInOutput(await go.ask({ folder: work, variables }, "list", "-mod=vendor", ...listFlags, ...args));
  const modules = new Map([...localModulesOf(source), ["etcd", join(source.name, "server")]]);
  const own = (await list(onLinux, "-deps", ".")).filter(({ Module: owner }) => modules.has(owner?.Path ?? ""));
  const onWasm = await list({}, "-find", ...own.map(({ ImportPath }) => ImportPath));
  return own.flatMap((listed) => {
    const { ImportPath: path, Dir: folder = "", Module: { Path: module = "" } = {} } = listed;
    const present = codeOf(onWasm.find(({ ImportPath }) => ImportPath === path) ?? { ImportPath: path });
    const { added, removed } = changeOf(present, codeOf(listed));
    const leftOut = codeOf(listed).filter((name) => staysOut(listed, name, added));
    const taken = added.filter((name) => !leftOut.includes(name));
    useLinuxFiles(overlay, folder, { added: taken, removed: leftOut.length === 0 ? removed : [] });
    return leftOut.map((name) =>
      relative(source.name, join(modules.get(module) ?? "", path.slice(module.length), name)),
    );
  });
}

/** The overlay replaces sockopt_unix.go even where WebAssembly would take it. Other projects know their own platforms. */
const staysOut = ({ ImportPath: path }: Listed, name: string, added: readonly string[]): boolean =>
  needsLinux.test(`${path}/${name}`) || (added.includes(name) && !/^(?:etcd$|go\.etcd\.io\/)/.test(path));

/** Each module with its folder. */
export const localModulesOf = ({ replacements }: EtcdSource): (readonly [module: string, folder: string])[] =>
  [...replacements].flatMap(([module, folder]) =>
    isAbsolute(folder) ? [[module.replace(/@.*/, ""), folder] as const] : [],
  );
