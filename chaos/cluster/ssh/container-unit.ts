/*
 * Finds the unit of systemd that runs a container. Such a unit restarts or replaces the container, so a drill must start
 * and stop the unit instead.
 */

/**
 * Defines the shell function `unit_of_container ID NAME`, which prints that unit without ".service", or nothing. The unit's
 * main process is Podman's monitor, or a client that waits for the container.
 */
export const unitOfContainer = `unit_of_container() {
  for tool in $(grep -lsxE 'conmon|podman|docker' /proc/[0-9]*/comm | sed 's,/comm$,,'); do
    words=$(tr '\\0' '\\n' <$tool/cmdline) || continue
    printf '%s\\n' "$words" | grep -qxFe "$1" -e "$2" -e "--name=$2" || continue
    grep -qsx conmon $tool/comm || printf '%s\\n' "$words" | grep -qxE 'run|start' || continue
    for owner in $(sed -nE 's,.*/([^/]+)\\.service(/.*)?$,\\1,p' $tool/cgroup | head -n 1); do
      if systemctl show -p MainPID -- "$owner.service" | grep -qx "MainPID=\${tool##*/}"; then echo "$owner"; return; fi
    done
  done 2>/dev/null
}`;
