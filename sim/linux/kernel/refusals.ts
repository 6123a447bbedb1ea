/*
 * Remembers the calls that have failed in the simulator, but may work on the user's Linux. Most programs do without them,
 * so they are shown only when a node fails. But a refused call on files selects other code than in production, so each
 * result lists it.
 */
import { posix } from "node:path";
import type { Root } from "../files/root.ts";
import { callName } from "../ptrace/call-numbers.ts";
import type { Credentials } from "../ptrace/credentials.ts";
import { E, resultText } from "../ptrace/errors.ts";

/** The errors for a missing feature or privilege. */
const featureErrors = [E.NOSYS, E.PERM, E.OPNOTSUPP, E.AFNOSUPPORT, E.PROTONOSUPPORT, E.NOPROTOOPT];
/** The C library tries the first two in each program. The others have these errors only where Linux has them too. */
const routineCalls = ["rseq", "clone3", "epoll_ctl", "futex", "kill", "setpgid", "setsid", "sigaltstack"];
/** These calls on files never work. The numbers are those of setxattrat(2) and its relatives. */
const missingFileCall =
  /^(?:io_uring_setup|openat2|\w+_handle_at|fanotify_init|cachestat|mount|fsopen|chroot|quotactl\w*|the system call 46[3-9])$/;
/** In a container, these fail with EPERM only if the user lacks the right, as in Docker. */
const checkedCall =
  /ch(?:own|mod|root)|utime|unlink|rmdir|rename|kill|^set\w*[ug]id$|setgroups|capset|^(?:pr|shm|sem|msg)ctl$/;
/** These lack some of their modes. */
const partialFileCall = /^(?:fallocate|p(?:read|write)v2|[lf]?setxattr|madvise)$/;
/** The guest's own permissions apply there. Python does without its cache. */
const unremarkablePath = /^\/data(?:\/|$)|\/__pycache__/;
/** ps and pgrep look for the file `ctty` of each process, which Linux lacks too. */
const systemPath = /^\/(?:proc(?!\/\d+\/ctty$)|sys|dev(?!\/shm))\//;
/** For each heading. The last ones are kept, because they are closest to the failure. */
const shownMax = 6;

const headings = {
  call: "the simulator has refused these calls, which Linux may offer",
  write:
    "a guest can change only the files in its node's directory, /tmp, /run and /dev/shm, so these calls have failed",
  fixed: "a service cannot use these files of its machine in this way",
  file: "the simulated machine lacks these files, which Linux may have",
} as const;

/** The credentials of a calling thread, and the last path that it looked up. */
interface Lookup {
  readonly credentials: Credentials;
  readonly lastPath: string | undefined;
  readonly lastStart: { readonly path: string };
}

/** Of all processes of one start. */
export class Refusals {
  /** Gets the name of each refused call on files. */
  onFileCall: ((name: string) => void) | undefined;
  readonly #noted = new Map<string, Set<string>>(Object.values(headings).map((heading) => [heading, new Set()]));

  /** Undefined in a container, whose permissions and read-only mounts are its own. */
  readonly #headingOfWrites: string | undefined;

  constructor(root?: Root) {
    this.#headingOfWrites = root === undefined ? headings.write : root.container ? undefined : headings.fixed;
  }

  /** One line for each kind that has occurred. */
  get lines(): readonly string[] {
    return [...this.#noted].flatMap(([heading, texts]) =>
      texts.size === 0 ? [] : `${heading}: ${[...texts].join(", ")}`,
    );
  }

  /** The same without the missing files, for which most runtimes look in vain. */
  get linesOfCalls(): readonly string[] {
    return this.lines.filter((line) => !line.startsWith(headings.file));
  }

  /** Takes each call that has failed. */
  noteFailure(number: number, error: number, { lastPath, lastStart, credentials }: Lookup): void {
    if (error === E.NOENT && lastPath !== undefined && systemPath.test(lastPath)) this.#add(headings.file, lastPath);
    const isWrite = error === E.ROFS || (error === E.ACCES && lastPath !== undefined);
    if (!(isWrite || featureErrors.includes(error)) || routineCalls.includes(callName(number))) return;
    const name = callName(number);
    if (!credentials.isOnlyUser && error === E.PERM && checkedCall.test(name)) return;
    if (missingFileCall.test(name) || (error === E.OPNOTSUPP && partialFileCall.test(name))) this.onFileCall?.(name);
    const paths = lastPath === undefined ? [] : [posix.resolve("/", lastStart.path, lastPath)];
    const what = [name, ...paths].join(" ");
    if (!isWrite) this.refuse(what, error);
    else if (this.#headingOfWrites !== undefined && !paths.some((path) => unremarkablePath.test(path)))
      this.#add(this.#headingOfWrites, `${what} (${resultText(error)})`);
  }

  /** For a refusal whose error also has ordinary reasons, such as EINVAL. Returns that error. */
  refuse(what: string, error: number): number {
    this.#add(headings.call, `${what} (${resultText(error)})`);
    return error;
  }

  /** The same for a call on a file. */
  refuseForFile(what: string, error: number): number {
    this.onFileCall?.(what);
    return this.refuse(what, error);
  }

  #add(heading: string, text: string): void {
    const others = [...(this.#noted.get(heading) ?? [])].filter((each) => each !== text);
    this.#noted.set(heading, new Set([...others, text].slice(-shownMax)));
  }
}
