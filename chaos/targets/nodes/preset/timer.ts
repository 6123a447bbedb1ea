/*
 * Lets a node repair itself if the drill's machine vanishes. A run keeps one directory below /run on each node. A fault
 * writes its repair there before it changes anything, and a timer runs those repairs when the drill's heartbeats end.
 *
 * The directory is also the lock against a second drill. Each command holds it with flock and checks its owner, so a late
 * command cannot make a fault after the last repair.
 */
import { shellWord } from "../../../../core/text.ts";
import { fail, type Leftover, type Runtime } from "../runtimes/runtime.ts";

/** The preset on one node during one run. */
export interface Preset {
  readonly runtime: Runtime;
  readonly runId: string;
  readonly commandSeconds: number;
}

export const repairsAfterSeconds = 30;
/** For each repair. The drill needs only one try, because it repeats and reports a failed repair itself. */
const timerTriesMax = 12;

const timerOf = ({ runtime }: Pick<Preset, "runtime">): string => `faultline-drill-${runtime.name.replace("@", "-")}`;
export const stateDirOf = (preset: Pick<Preset, "runtime">): string => `/run/${timerOf(preset)}`;
/** It exists from the command `reboot` until the machine goes down. */
export const rebootMarkOf = (preset: Preset): string => `${stateDirOf(preset)}/rebooting`;
const ownerMarkOf = (preset: Preset): string => `${stateDirOf(preset)}/run-${preset.runId}`;
const owns = (preset: Preset): string => `[ -e ${ownerMarkOf(preset)} ]`;

/** With another locale, awk reads and prints a decimal comma. */
export const plainLocale = "export LC_ALL=C";

export const lockedText = `another drill is using this node; wait for its end, or for about ${repairsAfterSeconds} s if it was killed`;

/** Succeeds if the node is armed for this run. A command that hangs must not block the repairs for ever. */
const enter = (preset: Preset): string =>
  `${owns(preset)} && exec 9<${stateDirOf(preset)} && { flock -w ${preset.commandSeconds} 9; ${owns(preset)}; }`;

/**
 * A restart of the timer cancels its pending stop, so a heartbeat and the last repair take turns. They have a lock of
 * their own, because a heartbeat must not wait for a long command.
 */
const lockTimer = (preset: Preset): string => `exec 8<${ownerMarkOf(preset)} && flock -w ${preset.commandSeconds} 8`;

/** The file `boot-time` lets a repair set the clock however often it runs. */
export const arm = (preset: Preset): string => `${owns(preset)} && exit
mkdir -m 700 ${stateDirOf(preset)} || ${fail(lockedText)}
cd ${stateDirOf(preset)}
touch run-${preset.runId}
date +%s.%N | awk '{ now = $1; getline <"/proc/uptime"; printf "%.3f\\n", now - $1 }' >boot-time
cat >disarm <<'END'
${repairAll(preset)}
END
systemd-run --quiet --collect --unit=${timerOf(preset)} --on-active=${repairsAfterSeconds} --timer-property=AccuracySec=1s \\
  --property=KillMode=process /bin/sh ${stateDirOf(preset)}/disarm ${timerTriesMax}
${preset.runtime.hold?.make ?? ""}`;

const repairAll = (preset: Preset): string => `${enter(preset)} || exit 0
code=0
for repair in ${stateDirOf(preset)}/repair-*; do
  tries=$1
  until [ ! -e "$repair" ] || sh "$repair" 9<&-; do
    [ $((tries -= 1)) -gt 0 ] || { code=1; break; }
    sleep 5
  done
done
${preset.runtime.hold?.undo ?? ""}
${lockTimer(preset)}
rm -r ${stateDirOf(preset)}
systemctl stop ${timerOf(preset)}.timer 2>/dev/null
exit $code`;

export const disarm = (preset: Preset): string => `if ${owns(preset)}; then sh ${stateDirOf(preset)}/disarm 1; fi`;

/** Runs the stored repairs and disarms the node, with the environment and the rights that the timer has. */
export const disarmAsTimer = (preset: Preset): string =>
  `systemd-run --quiet --collect --unit=${timerOf(preset)}-trial --service-type=oneshot /bin/sh ${stateDirOf(preset)}/disarm 1 && exit
journalctl --sync
echo "$(journalctl --quiet -o cat -n 1 _SYSTEMD_UNIT=${timerOf(preset)}-trial.service); see journalctl -u ${timerOf(preset)}-trial" >&2
exit 1`;

/** What `arm` creates. */
export const leftoversOfTimer = (preset: Preset): Leftover[] => [
  {
    name: `the timer ${timerOf(preset)}`,
    test: `systemctl is-active --quiet ${timerOf(preset)}.timer`,
    repair: `systemctl stop ${timerOf(preset)}.timer`,
  },
  ...(preset.runtime.hold ? [preset.runtime.hold.leftover] : []),
  { name: stateDirOf(preset), test: owns(preset), repair: `rm -r ${stateDirOf(preset)}` },
];

export const heartbeat = (preset: Preset): string =>
  `${owns(preset)} && ${lockTimer(preset)} && ${owns(preset)} && systemctl try-restart ${timerOf(preset)}.timer`;

/** A repair as the timer has it. */
export interface StoredRepair {
  /** The timer runs the repairs in the order of their keys. */
  readonly key: string;
  readonly script: string;
}

/** Returns a script that stores the repair, if there is one, and then makes the fault. */
export const withStoredRepair = (preset: Preset, script: string, repair: StoredRepair | undefined): string =>
  [
    `${enter(preset)} || ${fail("the node has rebooted, or its timer has repaired it because no heartbeat arrived")}`,
    ...(repair
      ? [`printf '%s\\n' ${shellWord(repair.script)} >${stateDirOf(preset)}/repair-${repair.key} || exit`]
      : []),
    `sh -c ${shellWord(script)} 9<&-`,
  ].join("\n");

/**
 * Returns a script that makes the repair, and then takes it from the timer. It first arms a node that has rebooted. A node
 * that is about to reboot answers as a failed ssh does, so the drill tries again.
 */
export const asRepair = (preset: Preset, { key, script }: StoredRepair): string =>
  `[ ! -e ${rebootMarkOf(preset)} ] || { echo "the node has not rebooted yet" >&2; exit 255; }
${enter(preset)} || sh -ec ${shellWord(`${plainLocale}\n${arm(preset)}`)} 9<&- || exit
sh -c ${shellWord(script)} 9<&- && rm -f ${stateDirOf(preset)}/repair-${key}`;
