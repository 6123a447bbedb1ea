/*
 * The preset's stale snapshots. They swap the directory `member` inside etcd's data directory, which may be a mount point.
 * The present data is only ever renamed. The drill deletes nothing but its own copy.
 */
import { shellWord } from "../../../../../core/text.ts";
import { fail, stateDirOf, type Unit } from "./timer.ts";
import { processesOf, show } from "./unit.ts";

/** One copy of one node's data. */
export interface Copy {
  readonly dataDir: string;
  readonly name: string;
}

const asideNameOf = ({ name }: Copy): string => `member.before-${name}`;
/** Where a restore leaves the data that the node had. */
export const asidePathOf = (copy: Copy): string => `${copy.dataDir}/${asideNameOf(copy)}`;

/** Enters the data directory. It demands twice the size of the data, so that the server can still write after the copy. */
export const checkData = (
  unit: Pick<Unit, "name">,
  dataDir: string,
): string => `cd ${shellWord(dataDir)} || ${fail(`${dataDir} is no directory; correct data-dir`)}
for process in ${processesOf(unit.name)}; do readlink $process/fd/* || :; done |
  grep -qF "$(pwd -P)/member/wal" ||
  ${fail(`${unit.name} has no log open below ${dataDir}/member/wal; correct data-dir, or write the commands copy and restore`)}
[ "$(stat -c %m . member member/* | sort -u | wc -l)" = 1 ] && [ -z "$(find member -type l)" ] ||
  ${fail(`${dataDir}/member has a mount or a symbolic link; write the commands copy and restore`)}
needed=$((2 * $(du -sm member | cut -f1))) free=$(df -Pm . | awk 'NR == 2 { print $4 }')
[ "$free" -ge "$needed" ] ||
  { echo "a copy of its data needs $needed MiB of free space, but $PWD has $free MiB; free some space" >&2; exit 1; }`;

/** The server stands still meanwhile, so the copy is what a crash would leave. It must survive a later power loss. */
export const copy = (unit: Unit, { dataDir, name }: Copy): string => `${checkData(unit, dataDir)}
trap 'systemctl kill --signal=CONT ${unit.name}' EXIT
systemctl kill --signal=STOP ${unit.name}
timeout ${unit.commandSeconds} cp -a member member.${name}
systemctl kill --signal=CONT ${unit.name}
trap - EXIT
find member.${name} -exec sync . {} +`;

/** It also resumes a server whose copy was killed. */
export const discard = (unit: Unit, { dataDir, name }: Copy): string =>
  `rm -rf ${shellWord(`${dataDir}/member.${name}`)}\n${resume(unit)}`;

/** The signal can fail for a unit without processes. A unit without a main process may still have others. */
export const resume = ({ name }: Unit): string =>
  `systemctl kill --signal=CONT ${name} || [ -z "${processesOf(name)}" ]`;

/** A plain stop also stops each unit that requires this one, and a start does not bring those back. */
export const stop = ({ name }: Unit): string => `systemctl stop --job-mode=ignore-dependencies ${name}`;

/** After five quick starts, systemd refuses further ones until `reset-failed`. */
export const start = ({ name }: Unit): string =>
  `systemctl reset-failed ${name} 2>/dev/null || :; systemctl start --no-block ${name}`;

export const restore = (unit: Unit, old: Copy): string => `cd ${shellWord(old.dataDir)}
[ "${show(unit.name, "MainPID")}" = 0 ] || ${fail(`${unit.name} still runs after the command kill`)}
[ -d member.${old.name} ] || ${fail("the copy of its data has vanished")}
echo "${show(unit.name, "ExecMainPID")}" >${stateDirOf(unit)}/pid-before-restore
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
export const recover = (unit: Unit, old: Copy): string => `cd ${shellWord(old.dataDir)}
[ -e ${asideNameOf(old)} ] || exit 0
ready=0
for second in $(seq ${unit.commandSeconds + staysUpSeconds}); do
  last=${show(unit.name, "ExecMainPID")} invocation=${show(unit.name, "InvocationID")}
  if systemctl show --value -p SubState ${unit.name} | grep -Eq '^(dead|failed|auto-restart)'; then
    ${stop(unit)}
    journalctl --sync
    if [ "${show(unit.name, "ExecMainPID")}" = "$last" ] && { grep -qsx "$last" ${stateDirOf(unit)}/pid-before-restore ||
      journalctl -o cat "_SYSTEMD_INVOCATION_ID=$invocation" | grep -q 'tocommit(.*) is out of range'; }; then
      [ ! -e member ] || mv -T member member.${old.name}
      mv -T ${asideNameOf(old)} member
      sync .
    fi
    ${start(unit)}
    [ -e ${asideNameOf(old)} ] || exit 0
  fi
  if systemctl is-active --quiet ${unit.name}; then ready=$((ready + 1)); else ready=0; fi
  [ $ready -lt ${staysUpSeconds} ] || exit 0
  sleep 1
done
${fail(`${unit.name} does not stay up on its old data; move the leadership, and start it again`)}`;
