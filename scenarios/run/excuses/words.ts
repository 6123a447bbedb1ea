/*
 * Reads what an error claims as its cause. A claim excuses nothing: it only says which evidence to look for.
 * The lists for connections and disks stay in log/, because recorded signatures are made from them.
 */
import { isOfNetwork } from "../../history/logs/end-reason.ts";
import { connectionWords } from "../../history/logs/runtimes/expected.ts";

/** The cause that an error names. It may name a disk too, as in "Input/output error: Broken pipe". */
export interface Claim {
  /** The "end" of an input can also be that of a file, and a "timeout" can be that of any wait. */
  readonly cause: "connection" | "end" | "timeout";
  /** No system or library has these words as its own, so a program may mean something else by them. */
  readonly isLoose: boolean;
}

const ends = /EOF(?:Error|Exception)|UnexpectedEof|\bEOF$/gi;
const timeouts = /(?<!connection )timed out|\bTimeout(?:Error|Exception)|deadline exceeded/gi;
/** What tools and scripts print for a connection. */
const ofTools =
  /Connect\w*(?:Error|Exception)|Timeout(?:Error|Exception)|(?:could not|couldn't|cannot) connect|closed (?:the )?connection|empty reply|wget: error getting response|fetch failed|SSL[ _](?:ERROR_)?SYSCALL|unexpected eof while reading|EOF occurred in violation|terminated the handshake|socket disconnected|TLS connection was non-properly|transfer closed with|(?<!disk )I\/O error/i;

/** @param texts the message of an error, and those of the errors that it wraps */
export function claimOf(texts: readonly string[]): Claim | undefined {
  const has = (words: RegExp, among = texts): boolean => among.some((text) => text.search(words) >= 0);
  const unambiguous = texts.map((text) => text.replace(ends, "").replace(timeouts, ""));
  if (has(connectionWords, unambiguous)) return { cause: "connection", isLoose: false };
  const isLoose = !has(connectionWords);
  if (has(ends)) return { cause: "end", isLoose };
  if (has(timeouts)) return { cause: "timeout", isLoose };
  return has(ofTools) || texts.some((message) => isOfNetwork({ message }))
    ? { cause: "connection", isLoose }
    : undefined;
}
