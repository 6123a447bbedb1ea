/*
 * Translates the paths of a container into those of its host, through the mounts of both (proc_pid_mountinfo(5)).
 */
import { posix } from "node:path";
import { ask, type Host } from "./host.ts";

interface Mount {
  readonly device: string;
  /** The directory of the device that appears at `point`. */
  readonly root: string;
  readonly point: string;
}

/** Returns undefined for a path outside any volume. */
export type ToHost = (path: string) => string | undefined;

export async function readHostPaths(host: Host, pid: number): Promise<ToHost> {
  const answers = await ask(host, `answer </proc/${pid}/mountinfo; answer </proc/self/mountinfo`);
  const [inner = [], outer = []] = answers.map(mountsIn);
  return (path) => {
    const enclosing = inner.filter(({ point }) => isWithin(path, point));
    const volume = enclosing.sort((a, b) => a.point.length - b.point.length).at(-1);
    if (volume === undefined || volume.point === "/") return undefined;
    const onDevice = posix.join(volume.root, posix.relative(volume.point, path));
    const mount = outer.find(({ device, root }) => device === volume.device && isWithin(onDevice, root));
    return mount && posix.join(mount.point, posix.relative(mount.root, onDevice));
  };
}

const isWithin = (path: string, folder: string): boolean => folder === "/" || `${path}/`.startsWith(`${folder}/`);

/** A space appears as \040. */
const unescaped = (word: string): string =>
  word.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 8)));

const mountsIn = (text: string): Mount[] =>
  text.split("\n").map((line) => {
    const [, , device = "", root = "", point = ""] = line.split(" ").map(unescaped);
    return { device, root, point };
  });
