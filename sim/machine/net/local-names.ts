/*
 * The names of Unix sockets. A path leads to a socket only through its file, so a socket follows that file through a
 * rename or a link, and a new file frees the name. Source: unix(7).
 */
import type { FileNode } from "../../../scenarios/disk/file-tree.ts";
import type { Disk } from "../disk.ts";
import { lookUp } from "../lookup.ts";

/** Above all ports of UDP, whose table Unix sockets share. */
const firstPort = 65_536;

export class LocalNames {
  /** The number of a name is its position. The empty name has 0. */
  readonly #names = [""];
  readonly #ports = new Map<FileNode | string, number>();

  numberOf(name: string): number {
    return this.#names.includes(name) ? this.#names.indexOf(name) : this.#names.push(name) - 1;
  }

  nameOf(number: number): string | undefined {
    return this.#names[number];
  }

  /** Turns the empty file that the caller has created under that name into a socket. Returns its port. */
  bind(disk: Disk, number: number): number {
    const file = this.#fileOf(disk, number);
    if (file !== undefined) file.isSocket = true;
    return this.portOf(disk, number);
  }

  /** The port to which that name leads now. */
  portOf(disk: Disk, number: number): number {
    const key = this.#fileOf(disk, number) ?? this.nameOf(number) ?? "";
    const port = this.#ports.get(key) ?? firstPort + this.#ports.size;
    this.#ports.set(key, port);
    return port;
  }

  /** An abstract name has no file. Paths are absolute. */
  #fileOf(disk: Disk, number: number): FileNode | undefined {
    const name = this.nameOf(number) ?? "";
    const found = name.startsWith("/") ? lookUp(disk, disk.tree.root, name, true) : undefined;
    return typeof found === "object" && found.node?.type === "file" ? found.node : undefined;
  }
}
