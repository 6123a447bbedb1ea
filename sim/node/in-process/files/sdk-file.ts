/*
 * The file to which a node appends its assertions, in the form of the SDKs of Antithesis. It is on no disk, so no fault
 * touches it, and an assertion counts as soon as it is written.
 */

import { StringDecoder } from "node:string_decoder";
import { FileTree, type TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { sdkAssertionsIn, sdkFileName } from "../../../../scenarios/run/logs/sdk-output.ts";
import { sdkDirectory } from "../../../linux/files/file-system.ts";
import { firstWallUs } from "../../../machine/clock.ts";
import type { Stream } from "../../../machine/descriptors.ts";
import type { Launch } from "../../../machine/process.ts";

const sdkPath = `${sdkDirectory}/${sdkFileName}`;

/** Whether the absolute path is that file, or a directory above it other than the root. */
export const leadsToSdkFile = (path: string): boolean => `${sdkPath}/`.startsWith(`${path}/`);

/** For one process. It always reads as empty. */
export class SdkFile implements Stream {
  readonly type = "stream";
  readonly file: TreeNode;
  readonly #directory: TreeNode;
  readonly #launch: Pick<Launch, "onAssertion">;
  readonly #decoder = new StringDecoder();
  #rest = "";

  constructor(launch: Pick<Launch, "onAssertion">) {
    let inodes = 2 ** 30;
    const tree = new FileTree({ kind: "ext4", nowMs: () => firstWallUs / 1_000, nextInode: () => ++inodes });
    this.file = tree.newFile(0o666);
    this.#directory = tree.newDirectory(0o777);
    this.#launch = launch;
  }

  /** @param path one that `leadsToSdkFile` */
  nodeAt(path: string): TreeNode {
    return path === sdkPath ? this.file : this.#directory;
  }

  read(): number {
    return 0;
  }

  /** A complete record needs no end of its line, because a kill can come first. */
  write(bytes: Uint8Array): number {
    const lines = `${this.#rest}${this.#decoder.write(bytes)}`.split("\n");
    const last = lines.at(-1) ?? "";
    for (const assertion of lines.flatMap(sdkAssertionsIn)) this.#launch.onAssertion?.(assertion);
    const open = last.slice(Math.max(0, last.lastIndexOf('{"antithesis_')));
    this.#rest = sdkAssertionsIn(open).length > 0 ? "" : open;
    return bytes.length;
  }
}
