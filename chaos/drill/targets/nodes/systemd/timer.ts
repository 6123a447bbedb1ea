/*
 * Lets a node repair itself if the drill's machine vanishes. A run keeps one directory below /run on each node. A fault
 * writes its repair there before it changes anything, and a timer runs those repairs when the drill's heartbeats end.
 *
 * The directory is also the lock against a second drill. Each command holds it with flock and checks its owner, so a late
 * command cannot make a fault after the last repair.
 */
import { shellWord } from "../../../../../core/text.ts";

/** A unit on one node during one run. The name of a unit needs no quotes. */
export interface Unit {
  readonly name: string;
  readonly runId: string;
  readonly commandSeconds: number;
}

export const repairsAfterSeconds = 30;
/** For each repair. The drill needs only one try, because it repeats and reports a failed repair itself. */
const timerTriesMax = 12;

const timerOf = ({ name }: Pick<Unit, "name">): string => `faultline-drill-${name.replace("@", "-")}`;
export const stateDirOf = (unit: Pick<Unit, "name">): string => `/run/${timerOf(unit)}`;
/** It exists from the command `reboot` until the machine goes down. */
export const rebootMarkOf = (unit: Unit): string => `${stateDirOf(unit)}/rebooting`;
const dropInDirOf = ({ name }: Unit): string => `/run/systemd/system/${name}.service.d`;
const dropInOf = (unit: Unit): string => `${dropInDirOf(unit)}/zz-faultline-drill.conf`;
const owns = (unit: Unit): string => `[ -e ${stateDirOf(unit)}/run-${unit.runId} ]`;

/** A shell command that prints this text as its error, and exits. */
export const fail = (text: string): string => `{ echo ${shellWord(text)} >&2; exit 1; }`;

/** With another locale, awk reads and prints a decimal comma. */
export const plainLocale = "export LC_ALL=C";

export const lockedText = `another drill is using this node; wait for its end, or for about ${repairsAfterSeconds} s if it was killed`;

/** Succeeds if the node is armed for this run. A command that hangs must not block the repairs for ever. */
const enter = (unit: Unit): string =>
  `${owns(unit)} && exec 9<${stateDirOf(unit)} && { flock -w ${unit.commandSeconds} 9; ${owns(unit)}; }`;

/**
 * The drop-in keeps systemd from restarting a killed server at once, and leaves its reaction to crashes as it is. The file
 * `boot-time` lets a repair set the clock however often it runs.
 */
export const arm = (unit: Unit): string => `${owns(unit)} && exit
mkdir -m 700 ${stateDirOf(unit)} || ${fail(lockedText)}
cd ${stateDirOf(unit)}
touch run-${unit.runId}
date +%s.%N | awk '{ now = $1; getline <"/proc/uptime"; printf "%.3f\\n", now - $1 }' >boot-time
cat >disarm <<'END'
${repairAll(unit)}
END
systemd-run --quiet --collect --unit=${timerOf(unit)} --on-active=${repairsAfterSeconds} --timer-property=AccuracySec=1s \\
  --property=KillMode=process /bin/sh ${stateDirOf(unit)}/disarm ${timerTriesMax}
mkdir -p ${dropInDirOf(unit)}
printf '[Service]\\nRestartPreventExitStatus=SIGKILL\\n' >${dropInOf(unit)}
systemctl daemon-reload`;

/** It also starts a server that the kernel has killed meanwhile, because the drop-in has kept systemd from doing so. */
const repairAll = (unit: Unit): string => `${enter(unit)} || exit 0
code=0
for repair in ${stateDirOf(unit)}/repair-*; do
  tries=$1
  until [ ! -e "$repair" ] || sh "$repair" 9<&-; do
    [ $((tries -= 1)) -gt 0 ] || { code=1; break; }
    sleep 5
  done
done
rm -f ${dropInOf(unit)}
rmdir ${dropInDirOf(unit)} 2>/dev/null
systemctl daemon-reload || code=1
if systemctl is-failed --quiet ${unit.name} && [ "$(systemctl show --value -p ExecMainStatus ${unit.name})" = 9 ]; then
  systemctl start --no-block ${unit.name} || code=1
fi
rm -r ${stateDirOf(unit)}
systemctl stop ${timerOf(unit)}.timer 2>/dev/null
exit $code`;

export const disarm = (unit: Unit): string => `if ${owns(unit)}; then sh ${stateDirOf(unit)}/disarm 1; fi`;

/** Runs the stored repairs and disarms the node, with the environment and the rights that the timer has. */
export const disarmAsTimer = (unit: Unit): string =>
  `systemd-run --quiet --collect --unit=${timerOf(unit)}-trial --service-type=oneshot /bin/sh ${stateDirOf(unit)}/disarm 1 && exit
journalctl --sync
echo "$(journalctl --quiet -o cat -n 1 _SYSTEMD_UNIT=${timerOf(unit)}-trial.service); see journalctl -u ${timerOf(unit)}-trial" >&2
exit 1`;

/** Something of the preset that must be gone after a run. `test` succeeds if it exists. */
export interface Leftover {
  readonly name: string;
  readonly test: string;
  readonly repair: string;
}

/** What `arm` creates. */
export const leftoversOfTimer = (unit: Unit): Leftover[] => [
  {
    name: `the timer ${timerOf(unit)}`,
    test: `systemctl is-active --quiet ${timerOf(unit)}.timer`,
    repair: `systemctl stop ${timerOf(unit)}.timer`,
  },
  { name: dropInOf(unit), test: `[ -e ${dropInOf(unit)} ]`, repair: `rm ${dropInOf(unit)} && systemctl daemon-reload` },
  { name: stateDirOf(unit), test: owns(unit), repair: `rm -r ${stateDirOf(unit)}` },
];

export const heartbeat = (unit: Unit): string => `${owns(unit)} && systemctl try-restart ${timerOf(unit)}.timer`;

/** A repair as the timer has it. */
export interface StoredRepair {
  /** The timer runs the repairs in the order of their keys. */
  readonly key: string;
  readonly script: string;
}

/** Returns a script that stores the repair, if there is one, and then makes the fault. */
export const withStoredRepair = (unit: Unit, script: string, repair: StoredRepair | undefined): string =>
  [
    `${enter(unit)} || ${fail("the node has rebooted, or its timer has repaired it because no heartbeat arrived")}`,
    ...(repair ? [`printf '%s\\n' ${shellWord(repair.script)} >${stateDirOf(unit)}/repair-${repair.key} || exit`] : []),
    `sh -c ${shellWord(script)} 9<&-`,
  ].join("\n");

/**
 * Returns a script that makes the repair, and then takes it from the timer. It first arms a node that has rebooted. A node
 * that is about to reboot answers as a failed ssh does, so the drill tries again.
 */
export const asRepair = (unit: Unit, { key, script }: StoredRepair): string =>
  `[ ! -e ${rebootMarkOf(unit)} ] || { echo "the node has not rebooted yet" >&2; exit 255; }
${enter(unit)} || sh -ec ${shellWord(`${plainLocale}\n${arm(unit)}`)} 9<&- || exit
sh -c ${shellWord(script)} 9<&- && rm -f ${stateDirOf(unit)}/repair-${key}`;
