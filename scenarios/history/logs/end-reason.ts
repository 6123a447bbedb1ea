/*
 * Chooses the entries of a log that say why its process has ended. The last line seldom does: a server logs its error, and
 * then "server stopped". Errors about the network do not either, because each fault causes some.
 */
import type { LogEntry } from "./entries.ts";
import { isBugKind } from "./runtimes/expected.ts";

export interface EndReason {
  readonly reason: LogEntry;
  /** Other entries that may be the true reason. A cause has them too, so that it hides no other bug. */
  readonly others: readonly LogEntry[];
  /** No entry reports an error, so the reason is only the last one. */
  readonly isGuess?: true;
}

/** A server logs at most so many entries, and for so long, between its error and its end. */
const shutdown = { entriesMax: 40, secondsMax: 60 };
/** An error that leads to another one stands this close before it. */
const lead = { entriesMax: 6, secondsMax: 1 };
const othersMax = 3;

/** Undefined if the log names no reason. */
export function endReasonOf(log: readonly LogEntry[]): EndReason | undefined {
  const final = log.findLastIndex((entry) => entry.exception?.ends === "process");
  const entries = log.slice(0, final < 0 ? undefined : final + 1).filter((entry) => !saysNothing(entry));
  const last = entries.at(-1);
  if (last === undefined) return undefined;
  if (last.exception !== undefined && isBugKind(last.exception) && last.level !== "routine")
    return { reason: last, others: [] };
  const isFailure = (entry: LogEntry): boolean =>
    reportsError(entry) && (entry === last || entry.level === "fatal" || !isOfNetwork(entry));
  // Go's `log.Fatal` names no level, so each such entry just before the end can be the reason.
  const isSuspect = (entry: LogEntry): boolean =>
    isFailure(entry) || (entry.level === undefined && !isOfNetwork(entry));
  const recent = [...entriesBefore(entries, last, lead), last];
  const failures = [...entriesBefore(entries, last, shutdown), last].filter(
    (it) => isFailure(it) && (it.level !== undefined || recent.includes(it)),
  );
  const failure = failures.findLast(({ level }) => level === "fatal") ?? failures.at(-1);
  const reason = failure ?? recent.findLast(({ level, message }) => level === undefined || errorWords.test(message));
  if (reason === undefined) return undefined;
  const isRelated = (entry: LogEntry): boolean => {
    // An exception has a place, which tells it from other bugs.
    if (reason.exception !== undefined) return announces(entry, reason);
    if (entry.exception?.ends === "thread") return false;
    // A step of a shutdown can fail too, and so can follow the true reason.
    const startsShutdown = log
      .slice(log.indexOf(entry), log.indexOf(reason))
      .some((it) => stepOfShutdown.test(it.message));
    const mayBeReason = startsShutdown || (failure === undefined && entry.atSeconds !== undefined);
    return reason.level === undefined && mayBeReason ? isSuspect(entry) : isFailure(entry);
  };
  const before = entriesBefore(entries, reason, lead).filter(isRelated);
  const after = entries.slice(entries.indexOf(reason) + 1).filter(isSuspect);
  const others = [...before.slice(-othersMax), ...after.slice(-othersMax)].filter(
    (it) => !reason.message.includes(it.message),
  );
  return { reason, others, ...(failure === undefined && { isGuess: true }) };
}

/** A logger such as zap, or a handler that recovers, logs the value of a panic and then raises it. */
export const announces = (entry: LogEntry, panic: LogEntry): boolean =>
  reportsError(entry) &&
  panic.message.startsWith("panic: ") &&
  entry.message.includes(panic.message.replace(/^panic: | \[recovered.*/g, ""));

function entriesBefore(entries: readonly LogEntry[], end: LogEntry, within: typeof lead): LogEntry[] {
  const position = entries.indexOf(end);
  return entries
    .slice(Math.max(0, position - within.entriesMax), position)
    .filter((it) => secondsBetween(it, end) <= within.secondsMax);
}

/** 0 if an entry has no time. The lines of two threads can be out of order, which then looks like almost a day. */
const secondsBetween = ({ atSeconds: from }: LogEntry, { atSeconds: to }: LogEntry): number =>
  from === undefined || to === undefined ? 0 : (to - from + 86_400) % 86_400;

/** Whether the times in the log show that the second entry is no immediate result of the first. */
export function areApartInLog(first: LogEntry, second: LogEntry): boolean {
  const seconds = secondsBetween(first, second);
  return seconds > lead.secondsMax && seconds < 86_400 - shutdown.secondsMax;
}

const stopWords = /\b(?:shut(?:ting)? ?down|stopp(?:ing|ed)|exiting|terminating|aborting|quitting|giving up|bye)\b/i;

/**
 * Leaves out the old errors after which the server has gone on: it has logged a routine line, and has not begun to stop.
 *
 * @param areApart whether time has passed between two entries. Without the second, until the end of the process
 */
export function withoutOutlivedErrors(
  entries: readonly LogEntry[],
  areApart: (first: LogEntry, second?: LogEntry) => boolean,
): LogEntry[] {
  const stops = entries.filter(({ message }) => stopWords.test(message));
  const lastRoutine = entries.findLastIndex((entry) => !reportsError(entry) && !stops.includes(entry));
  const isOutlived = (entry: LogEntry): boolean =>
    entry.level !== "fatal" &&
    (entry.exception === undefined || entry.exception.ends === "unknown") &&
    (reportsError(entry) || errorWords.test(entry.message)) &&
    areApart(entry) &&
    stops.every((stop) => stop.position < entry.position || areApart(entry, stop));
  return entries.filter((entry, position) => position >= lastRoutine || !isOutlived(entry));
}

/** A line has one of these words if {@link reportsError} can be true for it. This test is much cheaper than reading it. */
export const mayReportError = (line: string): boolean =>
  errorWords.test(line) || /\b(?:ERRO?|FTL|FATA|SEVERE|CRIT)|^[EF]\d{4} /i.test(line);

const errorWords =
  /error|exception|fail|fatal|panic|cannot|can't|unable|\bnot\b|invalid|corrupt|mismatch|unexpected|missing|denied|no such|no space|\bin use\b|\bbad\b|wrong|broken|violat|inconsisten/i;

/** The entry has the level of an error, or no level and the words of one. */
export const reportsError = ({ level, message }: Pick<LogEntry, "level" | "message">): boolean =>
  level === "error" || level === "fatal" || (level === undefined && errorWords.test(message));

const networkWords =
  /connection (?:refused|reset|closed|lost)|broken pipe|i\/o timeout|timed out|deadline exceeded|context canceled|\bdial\b|no route|is unreachable|closed network|(?:tcp|rpc|peer|heartbeat|appendEntries|requestVote|stream|decode incoming).*\bEOF\b|failed to (?:contact|connect)|no leader|not (?:the )?leader|leadership lost/i;

/** Faults of the network and crashes of other nodes cause such errors in a correct server. */
export const isOfNetwork = ({ message }: Pick<LogEntry, "message">): boolean => networkWords.test(message);

const emptyWords = new Set(
  `a abnormally abort aborted aborting after all an and application at be been bye cannot clean close closed closing code
  complete completed connections continue daemon database db done down due end ended ending error errors exit exited exiting
  failed failure fatal finished for from gave giving goodbye graceful gracefully halting has http grpc in is it its jvm listener
  listening main member node now occurred of on panic port process program quit quitting ready requests run running see above
  server service serving shut shutdown shutting start started starting status stop stopped stopping store terminated
  terminating the this to unexpected unexpectedly unrecoverable up was will with`.split(/\s+/),
);

/** Such as "server stopped", "releasing the lock", "exiting due to an error" or "listening on 10.0.0.1:80". */
export const saysNothing = (entry: Pick<LogEntry, "level" | "message" | "exception">): boolean =>
  hasOnlyEmptyWords(entry) ||
  usage.test(entry.message) ||
  (stepOfShutdown.test(entry.message) && !reportsError(entry) && !entry.message.includes(":"));

/** A program prints this after its complaint about an argument. */
const usage = /^usage(?: of \S+)?:/i;
const stepOfShutdown = /^(?:stopp|clos|flush|releas|remov|sav|drain)(?:ing|ed) /i;

const hasOnlyEmptyWords = ({ message, exception }: Pick<LogEntry, "message" | "exception">): boolean =>
  (exception === undefined || (exception.kind === "error" && exception.ends === "unknown")) &&
  !/\b(?:error|errno)[ :#]+\d/i.test(message) &&
  (message.toLowerCase().match(/(?<![\p{L}\d])\p{L}+(?![\p{L}\d])/gu) ?? []).every((word) => emptyWords.has(word));
