/*
 * Finds the unit of systemd that runs a container. Such a unit restarts or replaces the container, so a drill must start
 * and stop the unit instead.
 */

/**
 * Defines the shell function `unit_of_container ID NAME`, which prints that unit without ".service", or nothing. The unit's
 * main process is Podman's monitor, a client that waits for the container, or a chain of wrappers that wait for that client:
 * shell scripts, and the sdnotify-proxy of Flatcar. Another parent, such as supervisord, may run further programs, which a stop
 * of its unit would end.
 */
export const unitOfContainer = `unit_of_container() {
  for tool in $(grep -lsxE 'conmon|podman|docker' /proc/[0-9]*/comm | sed 's,/comm$,,'); do
    words=$(tr '\\0' '\\n' <$tool/cmdline) || continue
    printf '%s\\n' "$words" | grep -qxFe "$1" -e "$2" -e "--name=$2" || continue
    grep -qsx conmon $tool/comm || printf '%s\\n' "$words" | grep -qxE 'run|start' || continue
    parent=\${tool##*/} chain=\${tool##*/}
    while parent=$(grep -s ^PPid: /proc/$parent/status | cut -f 2) &&
      tr '\\0' '\\n' </proc/\${parent:-none}/cmdline | head -n 1 | grep -Eqx '(.*/)?((ba|da|a|k|z)?sh|sdnotify-proxy)'
    do chain="$chain|$parent"; done
    for owner in $(sed -nE 's,.*/([^/]+)\\.service(/.*)?$,\\1,p' $tool/cgroup | head -n 1); do
      if systemctl show -p MainPID -- "$owner.service" | grep -qxE "MainPID=($chain)"; then echo "$owner"; return; fi
    done
  done 2>/dev/null
}`;

/**
 * Returns a command that succeeds if `compose up` waits for the container in the foreground. A kill would end that command,
 * and a unit around it would then run `compose down`, which deletes the container.
 *
 * @param printProject prints the directory of the container's project
 */
export const isUnderComposeUp = (printProject: string): string => `(
  project=$(${printProject})
  case $project in /*) ;; *) exit 1 ;; esac
  for tool in $(grep -lsxE '(docker|podman)-compose' /proc/[0-9]*/comm | sed 's,/comm$,,'); do
    tr '\\0' '\\n' <$tool/cmdline | grep -qx up || continue
    if [ "$(readlink $tool/cwd)" = "$project" ] || grep -qF "$project" $tool/cmdline; then exit 0; fi
  done
  exit 1
)`;

export const projectTemplate = '{{index .Config.Labels "com.docker.compose.project.working_dir"}}';
