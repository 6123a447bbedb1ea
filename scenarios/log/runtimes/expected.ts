/*
 * Tells the exceptions that show a bug from those that faults cause in a correct server.
 */
import type { Exception } from "./runtime.ts";

/** The program has not decided to fail, so no fault excuses the exception. */
export const isBug = ({ kind }: Exception): boolean => kind !== "panic" && kind !== "error";

const reports =
  (words: RegExp) =>
  (exception: Exception): boolean =>
    !isBug(exception) && [exception.message, ...(exception.origins ?? [])].some((text) => words.test(text));

/** The other side of a connection has gone or is silent. */
export const isBrokenConnection = reports(
  new RegExp(
    [
      "connection ?(?:refused|reset|closed|lost|abort|error|timed out)|broken ?pipe|no ?route ?to ?host|is unreachable",
      "not ?connected|i/o timeout|closed network connection|socket hang up|fetch failed|TypeError: terminated",
      String.raw`\bE(?:CONN[A-Z]+|PIPE|TIMEDOUT|(?:HOST|NET)UNREACH)\b|UND_ERR_|ERR_STREAM_PREMATURE_CLOSE`,
      String.raw`\b(?:Socket|SocketTimeout|Connect|ClosedChannel|AsynchronousClose|EOF|Http\w*Timeout)Exception`,
      String.raw`TimeoutError|socket\.timeout|IncompleteRead|RemoteDisconnected|EOFError|kind: (?:UnexpectedEof|TimedOut|WouldBlock)`,
    ].join("|"),
    "i",
  ),
);

/** A call to the disk has failed. The numbers are those of EIO, ENOSPC and EROFS. */
export const isDiskError = reports(
  /input\/output error|I\/O error|no space left|disk quota exceeded|disk is full|read-only file system|SyncFailedException|\bE(?:IO|NOSPC|ROFS|DQUOT)\b|\b(?:errno|os error)[ =:]+(?:5|28|30)\b|\b(?:Err:|Errno\()0x(?:5|1c|1e)\b/i,
);

/** Python and Java stop a thread or a task with an exception. */
export const isInterruption = reports(
  /\b(?:KeyboardInterrupt|SystemExit|CancelledError|(?:Interrupted|ClosedByInterrupt)Exception)\b/,
);

/** Rust panics again if it cannot unwind, and in a thread that joins the failed one or uses its lock. */
export const followsPanic = reports(
  /: (?:PoisonError \{|Any \{|JoinError::Panic|panic in a (?:function that cannot unwind|destructor during cleanup))/,
);
