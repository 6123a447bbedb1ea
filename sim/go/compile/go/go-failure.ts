/*
 * The ways in which a command of Go fails, and the causes that any of its steps can have.
 */
import { BuildError } from "./build-error.ts";

const shownLinesMax = 20;

/** The cause of a program or of a file that Go has not written completely. */
export const fullDisk =
  "a disk is too full for the build; free some space, or set TMPDIR, FAULTLINE_CACHE, GOCACHE or GOMODCACHE to a folder on another disk";

/** These say nothing about the code, so they replace the usual cause of a step. */
const causesOfMachine: readonly (readonly [RegExp, string])[] = [
  [/no space left on device|disk quota exceeded/, fullDisk],
  [
    /signal: killed|fatal error: .*out of memory|cannot allocate memory/,
    "the compiler was killed, probably for a lack of memory; free some, or set GOMAXPROCS=1",
  ],
  [
    /(?:mkdir|open) \S+: (?:permission denied|read-only file system)/,
    "Go may not use a file; change its permissions, or set GOCACHE and GOMODCACHE to folders of your own",
  ],
];

/** The first row that matches applies. */
const remediesOfDownload: readonly (readonly [RegExp, string])[] = [
  [/checksum mismatch/, 'its checksum is not the recorded one; "go mod verify" shows whether the cache is damaged'],
  [/lookup disabled by -mod=vendor/, 'the vendor folder lacks it; run "go mod vendor"'],
  [/GOPROXY=off/, "the first build needs the network, or GOPROXY set to a mirror"],
  [
    /terminal prompts disabled|Permission denied \(publickey|: 401 /,
    "it is private or does not exist; check its path, or set GOPRIVATE and give git your credentials",
  ],
  [/"git": executable file not found/, "no proxy has it, and git is missing; install git"],
  [/x509: /, "the server's certificate is not trusted; set SSL_CERT_FILE to the certificate of your proxy"],
  [
    /dial tcp|proxyconnect|Could not resolve host|: Get "?https?:\/\//,
    "the first build needs the network, or GOPROXY set to a mirror",
  ],
  [/verifying (?:module|go\.mod): /, "the checksum database does not confirm it; check GOSUMDB and GOPRIVATE"],
  [
    /unknown revision|invalid version|no matching versions|cannot find module providing|reading \S+: (?:40[34]|410|no such file)/,
    "the proxy does not have it; check its path, its version and GOPROXY",
  ],
  [/reading https?:\/\//, "the proxy has failed; try again, or set GOPROXY to another one"],
];

/** A command of Go failed. The message is the end of its output. */
export class GoFailure extends Error {
  /** All that Go has printed, except its progress. */
  readonly output: string;

  constructor(output: string) {
    super(output.split("\n").slice(-shownLinesMax).join("\n"));
    this.output = output;
  }

  /** The cause, if it lies in this machine and not in the code. */
  get causeOfMachine(): string | undefined {
    return causesOfMachine.find(([pattern]) => pattern.test(this.output))?.[1];
  }

  /** Why a download has failed, and what helps. Undefined if the output shows no such failure. */
  get remedyOfDownload(): string | undefined {
    // The compiler begins only after all downloads, and its errors quote any text.
    if (/^ *# /m.test(this.output)) return undefined;
    return remediesOfDownload.find(([pattern]) => pattern.test(this.output))?.[1];
  }

  /** @param usualCause the cause unless it lies in the machine, which can happen in every step */
  explainedAs(usualCause: string): BuildError {
    return new BuildError(`${this.causeOfMachine ?? usualCause}:\n${this.message}`);
  }

  /** For a command that only downloads. It names no remedy for a cause that it does not recognize. */
  asDownloadOf(what: string): BuildError {
    const remedy = this.remedyOfDownload;
    return this.explainedAs(`Go cannot download ${what}${remedy === undefined ? "" : `; ${remedy}`}`);
  }
}

/** Go has refused a module for its go line. This is no {@link GoFailure}, because a later release may take over. */
export class GoTooOld extends Error {
  /** Such as 1.27.0. */
  readonly needed: string;

  /** @param asker such as a module with its version */
  constructor(asker: string, needed: string) {
    super(`${asker} needs Go ${needed}`);
    this.needed = needed;
  }
}

/** Returns the error for the output of a command that has failed. */
export function failureOf(output: string): GoFailure | GoTooOld {
  const [, asker, needed] =
    /(\S+)(?: in vendor\/modules\.txt| listed in go\.work file)? requires go >= ([\w.]+) \(running go/.exec(output) ??
    [];
  return asker === undefined || needed === undefined ? new GoFailure(output) : new GoTooOld(asker, needed);
}

/** For `catch`. @throws BuildError in place of a {@link GoFailure} */
export const failedAs =
  (usualCause: string) =>
  (error: unknown): never => {
    if (!(error instanceof GoFailure)) throw error;
    throw error.remedyOfDownload === undefined ? error.explainedAs(usualCause) : error.asDownloadOf("a module");
  };
