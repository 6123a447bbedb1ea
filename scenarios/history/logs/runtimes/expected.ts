/*
 * The words of the exceptions that faults cause in a correct server. The runtimes choose the parts of a signature by them,
 * so a change can invalidate recorded causes. They excuse nothing: run/excuses demands evidence.
 */
import type { Exception } from "./runtime.ts";

/** The program has not decided to fail, so no fault excuses the exception. */
export const isBugKind = ({ kind }: Exception): boolean => kind !== "panic" && kind !== "error";

/** Its own message, and those of the exceptions that it passes on. */
export const textsOf = ({ thrown, message, origins = [] }: Exception): string[] => [thrown ?? message, ...origins];

const reports =
  (words: RegExp) =>
  (exception: Exception): boolean =>
    !isBugKind(exception) && textsOf(exception).some((text) => words.test(text));

/** The other side of a connection has gone or is silent. Only the phrases and classes of systems and libraries count. */
export const connectionWords = new RegExp(
  [
    // The phrase must end there, unlike in "connection closed twice".
    String.raw`connection (?:refused|reset|closed|lost|abort(?:ed)?|error|timed out)\b(?! (?!(?:by|to|from|for|on|with|when|while|before|after|during|unexpectedly)\b)[a-z])`,
    "Connection(?:Refused|Reset|Closed|Lost|Loss|Abort|Error)|broken ?pipe|no ?route ?to ?host|Not(?:Yet)?Connected",
    "(?:network|host)(?: is | )?unreachable|(?:endpoint|socket) is not connected|server closed the connection",
    "i/o timeout|closed network connection|socket hang up|TypeError: (?:fetch failed|terminated)",
    String.raw`\b(?:Server|Client|WebSocket)Disconnect|\bClient(?:Connector|OS|Payload)Error|\b(?:Read|Write|Connect)Timeout`,
    String.raw`\bhttp(?:x|core)\.(?:Connect|Read|Write|RemoteProtocol)Error|StreamClosedError|NoHttpResponseException`,
    String.raw`\bE(?:CONN[A-Z]+|PIPE|TIMEDOUT|(?:HOST|NET)UNREACH)\b|UND_ERR_|ERR_STREAM_PREMATURE_CLOSE`,
    String.raw`\b(?:Socket|SocketTimeout|Connect|ClosedChannel|AsynchronousClose|EOF|Http\w*Timeout)Exception`,
    String.raw`TimeoutError|socket\.timeout|IncompleteRead|RemoteDisconnected|EOFError|kind: (?:UnexpectedEof|TimedOut|WouldBlock)`,
  ].join("|"),
  "i",
);

/** A call to the disk has failed. The numbers are those of EIO, ENOSPC and EROFS. */
export const diskWords =
  /input\/output error|I\/O error|no space left|disk quota exceeded|disk is full|read-only file system|SyncFailedException|\bE(?:IO|NOSPC|ROFS|DQUOT)\b|\b(?:errno|os error)[ =:]+(?:5|28|30)\b|\b(?:Err:|Errno\()0x(?:5|1c|1e)\b/i;

/** Whether the exception has the words of a broken connection. */
export const namesConnection = reports(connectionWords);

/** Whether the exception has the words of a failed disk. */
export const namesDisk = reports(diskWords);

/** Python and Java stop a thread or a task with an exception. */
export const isInterruption = reports(
  /\b(?:KeyboardInterrupt|SystemExit|CancelledError|(?:Interrupted|ClosedByInterrupt)Exception)\b/,
);

/** Rust panics again if it cannot unwind, and in a thread that joins the failed one or uses its lock. */
export const followsPanic = reports(
  /: (?:PoisonError \{|Any \{|JoinError::Panic|panic in a (?:function that cannot unwind|destructor during cleanup))/,
);
