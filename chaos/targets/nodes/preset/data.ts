/*
 * The preset's stale snapshots. They swap the directory `member` inside etcd's data directory, which may be a mount point.
 * The present data is only ever renamed. The drill deletes nothing but its own copy.
 */
import { shellWord } from "../../../../core/text.ts";
import { fail, type Runtime } from "../runtimes/runtime.ts";
import { type Preset, stateDirOf } from "./timer.ts";

/** One copy of one node's data. */
export interface Copy {
  readonly dataDir: string;
  readonly name: string;
}

const asideNameOf = ({ name }: Copy): string => `member.before-${name}`;
/** Where a restore leaves the data that the node had. */
export const asidePathOf = (copy: Copy): string => `${copy.dataDir}/${asideNameOf(copy)}`;

/**
 * Enters the data directory, which a container knows under another path. It demands twice the size of the data, so that the
 * server can still write after the copy. It sets `$size` to that size in MiB.
 */
export const checkData = (
  runtime: Runtime,
  dataDir: string,
): string => `cd ${shellWord(dataDir)} || ${fail(`${dataDir} is no directory; correct data-dir`)}
${runtime.findProcesses}
for process in $processes; do stat -L -c %d:%i $process/fd/* 2>/dev/null || :; done |
  grep -qxF "$(stat -L -c %d:%i member/wal member/wal/* 2>/dev/null)" ||
  ${fail(`${runtime.name} has no log open below ${dataDir}/member/wal; correct data-dir, or write the commands copy and restore`)}
[ "$(stat -c %m . member member/* | sort -u | wc -l)" = 1 ] && [ -z "$(find member -type l)" ] ||
  ${fail(`${dataDir}/member has a mount or a symbolic link; write the commands copy and restore`)}
size=$(du -sm member | cut -f1)
needed=$((2 * size)) free=$(df -Pm . | awk 'NR == 2 { print $4 }')
[ "$free" -ge "$needed" ] ||
  { echo "a copy of its data needs $needed MiB of free space, but $PWD has $free MiB; free some space" >&2; exit 1; }`;

/** The server stands still meanwhile, so the copy is what a crash would leave. It must survive a later power loss. */
export const copy = (
  { runtime, commandSeconds }: Preset,
  { dataDir, name }: Copy,
): string => `${checkData(runtime, dataDir)}
resume() {
${runtime.resume}
}
trap resume EXIT
${runtime.pause}
timeout ${commandSeconds} cp -a member member.${name}
resume
trap - EXIT
find member.${name} -exec sync . {} +`;

/** It also resumes a server whose copy was killed. */
export const discard = ({ runtime }: Preset, { dataDir, name }: Copy): string =>
  `rm -rf ${shellWord(`${dataDir}/member.${name}`)}\n${runtime.resume}`;

/** Defines a function for each test of the server's state. */
const stateFunctions = ({ isDown, isUp, printLastStart }: Runtime): string =>
  Object.entries({ is_down: isDown, is_up: isUp, last_start: printLastStart })
    .map(([name, body]) => `${name}() {\n${body}\n}`)
    .join("\n");

/** A runtime may still clean up after the killed server. */
const downWithinSeconds = 30;

export const restore = (preset: Preset, old: Copy): string => `cd ${shellWord(old.dataDir)}
${stateFunctions(preset.runtime)}
for second in $(seq ${downWithinSeconds}); do ! is_down || break; sleep 1; done
is_down || ${fail(`${preset.runtime.name} still runs after the command kill`)}
[ -d member.${old.name} ] || ${fail("the copy of its data has vanished")}
last_start >${stateDirOf(preset)}/start-before-restore
mv -T member ${asideNameOf(old)}
mv -T member.${old.name} member
sync .`;

/** A server that has been ready for so long has met its leader. */
const staysUpSeconds = 20;

/**
 * Brings a restored node back without the drill, which would move the leadership. Swapping the directories back is a second
 * rollback once the node has acknowledged anything, so it needs one of two proofs:
 *
 * 1. No process has started on the old data.
 * 2. The last process has panicked with "tocommit". Its leader then still expects the log from before the restore, so no
 *    election has taken place, and no entry or snapshot was accepted.
 */
export function recover(preset: Preset, old: Copy): string {
  const { runtime, commandSeconds } = preset;
  return `cd ${shellWord(old.dataDir)}
[ -e ${asideNameOf(old)} ] || exit 0
${stateFunctions(runtime)}
last_log() {
${runtime.printLastLog}
}
ready=0
for second in $(seq ${commandSeconds + runtime.backOffSeconds + staysUpSeconds}); do
  last=$(last_start)
  if is_down; then
    panics=$(last_log | grep -c 'tocommit(.*) is out of range' || :)
    ${runtime.stop}
    if [ "$(last_start)" = "$last" ] && { [ "$panics" != 0 ] || grep -qsxF "$last" ${stateDirOf(preset)}/start-before-restore; }; then
      [ ! -e member ] || mv -T member member.${old.name}
      mv -T ${asideNameOf(old)} member
      sync .
    fi
    ${runtime.start}
    [ -e ${asideNameOf(old)} ] || exit 0
  fi
  if is_up; then ready=$((ready + 1)); else ready=0; fi
  [ $ready -lt ${staysUpSeconds} ] || exit 0
  sleep 1
done
${fail(`${runtime.name} does not stay up on its old data; move the leadership, and start it again`)}`;
}
