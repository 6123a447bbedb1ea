/*
 * The protocol of a connection to a node. One `sh` reads requests from its standard input, so the login shell parses no
 * script. Each script runs in a process of its own, and answers in frames.
 *
 * A frame is a short line that begins with a control character. It is written at once, so it stays whole, but it can
 * interrupt a line of the one script whose output has no frames: the followed script.
 */
import { shellWord } from "../../../core/text.ts";

/** One line of an answer. `begin` precedes the output of a followed script, and `exit` has the exit code. */
export interface Frame {
  readonly id: number;
  readonly kind: string;
  readonly text: string;
}

/** The shell prints it when it can take requests. */
export const greeting = "faultline-ready";
/** Longer lines are cut, because a pipe keeps only short writes whole. */
const lineBytesMax = 900;
const frameMark = "\x1e";

/** sh, fish and tcsh all read this line alike. The operator's options may force a terminal, which must not edit the input. */
export const shellCommand = `sh -c 'if [ -t 0 ]; then stty raw -echo; fi; echo ${greeting}; cat | sh'`;

const defineSend = `send() {
  printf '%s\\n' "$3" | while IFS= read -r line; do printf '\\036%s %s %.${lineBytesMax}s\\n' "$1" "$2" "$line"; done
}`;

/**
 * The first request. With setsid, a script has its own process group and the default signals, as after a login of its own.
 * No script appears among the arguments of these shells, where an operator's `pkill -f` would match it.
 */
export const prelude = `${defineSend}
if [ ! -t 1 ] && setsid -f true 2>/dev/null
then launch() { printf '%s\\n' "$1" | setsid -f sh; }
else launch() { printf '%s\\n' "$1" | sh & }
fi
follower=
unfollow() { [ -z "$follower" ] || { kill "$follower"; wait "$follower"; } 2>/dev/null; follower=; }
trap unfollow EXIT`;

/** Runs a script beside the others. Its output is sent at its end, so a lost connection does not interrupt it. */
export const runRequest = (id: number, script: string): string =>
  `launch ${shellWord(`${defineSend}
job() { eval ${shellWord(script)}; }
exec 3>&1
errors=$(exec 2>&1; output=$(exec 3>&- </dev/null; job); code=$?; send ${id} out "$output" >&3; exit $code)
code=$?
send ${id} error "$errors"
send ${id} exit $code`)}`;

/** Replaces the followed script. That script must end on SIGTERM. */
export const followRequest = (id: number, script: string): string => `unfollow; send ${id} begin
(sh -c ${shellWord(script)} 2>&1 & trap 'kill $!; wait $!' TERM; wait $!; send ${id} exit $?) </dev/null &
follower=$!`;

/** Ends the followed script. */
export const unfollowRequest = "unfollow";

/** Divides a line of the shell's output. If it has a frame, the other text continues in the next line. */
export function splitFrame(line: string): { readonly other: string; readonly frame?: Frame } {
  const position = line.indexOf(frameMark);
  if (position < 0) return { other: line };
  const [id, kind = "", ...words] = line.slice(position + 1).split(" ");
  const sent = words.join(" ");
  const text = Buffer.byteLength(sent) < lineBytesMax ? sent : `${sent}…`;
  return { other: line.slice(0, position), frame: { id: Number(id), kind, text } };
}
