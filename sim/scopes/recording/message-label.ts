/*
 * Messages between members in a few words, for the arrows of a diagram. Log positions are written as term/index.
 */
import { describeMessage, type Entry, type PeerMessage } from "../../../core/index.ts";

/** Returns the content of an entry in a few words. Each scope has its own kind of commands. */
export type EntryText = (entry: Pick<Entry, "kind" | "data">) => string;

export function messageLabel(message: PeerMessage, entryText: EntryText): string {
  switch (message.type) {
    case "preVote":
    case "vote": {
      const transfer = message.type === "vote" && message.transfer ? ", transfer" : "";
      const what = message.type === "vote" ? "vote" : "pre-vote";
      return `${what}? term ${message.term}, last ${message.lastTerm}/${message.lastIndex}${transfer}`;
    }
    case "preVoteReply":
    case "voteReply":
      return `${message.type === "voteReply" ? "vote" : "pre-vote"} ${message.granted ? "granted" : "refused"}, term ${message.term}`;
    case "append": {
      const { entries, prevTerm, prevIndex, commitIndex, term } = message;
      return `append ${entriesText(entries, entryText)} after ${prevTerm}/${prevIndex}, commit ${commitIndex}, term ${term}`;
    }
    case "appendAccepted":
      return `accepted up to ${message.matchIndex}, term ${message.term}${message.isRecovering ? ", recovering" : ""}`;
    case "appendRejected":
      return `rejected ${message.rejectedIndex}, hint ${message.hintTerm}/${message.hintIndex}, term ${message.term}`;
    case "heartbeat":
      return `heartbeat, term ${message.term}, commit ${message.commitIndex}${roundText(message)}`;
    case "heartbeatReply":
      return `heartbeat reply, term ${message.term}${roundText(message)}`;
    case "readIndex":
      return `read index for read ${message.readContext}?`;
    case "readIndexReply":
      return `read ${message.readContext} may use index ${message.readIndex}`;
    case "propose":
      return `forwards ${message.commands.map((data) => entryText({ kind: "command", data })).join(", ")}`;
    case "timeoutNow":
      return `campaign now, term ${message.term}`;
    case "snapshotChunk": {
      const { snapshotTerm, snapshotIndex, chunk, last, term } = message;
      return `snapshot at ${snapshotTerm}/${snapshotIndex}, chunk ${chunk}${last ? " (last)" : ""}, term ${term}`;
    }
    case "hello":
      return "hello: what do you know of me?";
    case "helloReply":
      return `hello reply: saw term ${message.seenTerm}, you had ${message.matchTerm}/${message.matchIndex}`;
    case "register":
      return `register my incarnation, round ${message.round}`;
    case "registerReply":
      return `registered, round ${message.round}, term ${message.term}, last ${message.lastTerm}/${message.lastIndex}`;
    default:
      // All other messages are rare, and their fields say enough.
      return describeMessage(message).replace(/^\S+ /, "");
  }
}

function entriesText(entries: readonly Entry[], entryText: EntryText): string {
  const [first, last] = [entries[0], entries.at(-1)];
  if (first === undefined || last === undefined) return "nothing";
  const start = `${first.term}/${first.index}`;
  return first === last ? `${start} (${entryText(first)})` : `${start}…${last.term}/${last.index}`;
}

const roundText = ({ readRound }: { readonly readRound: number }): string =>
  readRound === 0 ? "" : `, read round ${readRound}`;
