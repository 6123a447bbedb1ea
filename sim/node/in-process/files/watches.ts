/*
 * The events of `fs.watch` for one process. Only that process changes its disk, and the project's files never change.
 * Source: inotify(7), and how libuv names its events.
 */

import { posix } from "node:path";
import type { Place, TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import type { NativeWatch } from "../../internals/files.ts";
import { phases, type ScriptProcess } from "../loop/process.ts";

type Kind = "change" | "rename";
type Watch = (kind: Kind, name: string | undefined) => void;

/** The file calls report to it after they have succeeded. */
export class Watches {
  readonly #owner: ScriptProcess;
  /** A watch follows its file through renames. */
  readonly #byNode = new Map<TreeNode, Set<Watch>>();
  /** The newest event that waits. The kernel drops an equal one. */
  #last: readonly unknown[] | undefined;

  constructor(owner: ScriptProcess) {
    this.#owner = owner;
  }

  /** Gives Node's handle the methods of a started one. */
  start(handle: NativeWatch, node: TreeNode, how: { path: string; isPersistent: boolean; encoding: string }): void {
    const owner = this.#owner;
    const watches = this.#byNode.get(node) ?? new Set();
    const watch: Watch = owner.bound((kind, name = posix.basename(how.path)) => {
      const bytes = Buffer.from(name);
      const text = Buffer.isEncoding(how.encoding) ? bytes.toString(how.encoding) : name;
      handle.onchange(0, kind, how.encoding === "buffer" ? bytes : text);
    });
    const setRef = (hasRef: boolean): void => owner.keepAlive(watch, hasRef && watches.has(watch));
    this.#byNode.set(node, watches.add(watch));
    setRef(how.isPersistent);
    const members = {
      initialized: true,
      ref: () => setRef(true),
      unref: () => setRef(false),
      close: () => void (watches.delete(watch) && setRef(false)),
    };
    Object.defineProperties(handle, Object.getOwnPropertyDescriptors(members));
  }

  /** Its content has changed, or else its attributes. */
  changed(node: TreeNode, cause: "content" | "attributes"): void {
    if (this.#byNode.size === 0) return;
    // libuv takes the flag for a directory as a sign of a rename.
    const kind = node.type === "directory" ? "rename" : "change";
    if (node.place !== undefined && node.links > 0) this.#offer(node.place.directory, kind, cause, node.place.name);
    this.#offer(node, kind, cause);
  }

  created({ directory, name }: Place, node: TreeNode): void {
    this.#offer(node, "change", "attributes");
    this.#offer(directory, "rename", "creation", name);
  }

  removed({ directory, name }: Place, node: TreeNode): void {
    this.#unlinked(node);
    this.#offer(directory, "rename", "removal", name);
  }

  moved({ from, to }: { readonly from: Place; readonly to: Place }, node: TreeNode, replaced?: TreeNode): void {
    this.#offer(from.directory, "rename", "old name", from.name);
    this.#offer(to.directory, "rename", "new name", to.name);
    if (replaced !== undefined) this.#unlinked(replaced);
    this.#offer(node, "rename", "move");
  }

  #unlinked(node: TreeNode): void {
    if (node.type !== "directory") this.#offer(node, "change", "attributes");
    if (node.links > 0) return;
    this.#offer(node, "rename", "removal");
    this.#offer(node, "rename", "end of the watch");
    this.#byNode.delete(node);
  }

  #offer(node: TreeNode, kind: Kind, cause: string, name?: string): void {
    const watches = this.#byNode.get(node);
    const event = [node, cause, name];
    if (!watches?.size || this.#last?.every((it, at) => it === event[at])) return;
    this.#last = event;
    for (const watch of watches)
      this.#owner.post(phases.poll, () => {
        if (this.#last === event) this.#last = undefined;
        if (watches.has(watch)) watch(kind, name);
      });
  }
}
