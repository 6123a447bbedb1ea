/*
 * A small service for the tests of outages. It appends each request to /notes/log, and replies with its clock.
 */

const helper_counter = `#!/usr/bin/perl
$SIG{PIPE} = "IGNORE";
socket S, 2, 1, 0; setsockopt S, 1, 2, 1; bind S, pack "S n x12", 2, 8000; listen S, 9;
while (1) {
  accept C, S or next;
  if (fork) { close C; next }
  $line = <C> or exit;
  open L, ">>/notes/log"; syswrite L, $line; syswrite C, time . "\\n"; exit;
}`;

/** A script in which `ask WORD` sends one request, waits three seconds for it, and sets `$reply`. */
export const client = (text: string): string =>
  `#!/bin/bash\nask() { { echo $1 >&3 && read -t 3 reply <&3; } 3<>/dev/tcp/db/8000; } 2>/dev/null\n${text}\n`;

/** The files of a folder. The service `worker` runs that text from the beginning of the run. */
export const counterFiles = (worker = "") => ({
  Procfile: 'db: exec "$TEST_DIR/helper_counter"\nworker: exec "$TEST_DIR/helper_worker"',
  helper_counter,
  helper_worker: client(`${worker}\nexec sleep 1d`),
  singleton_driver_a: client("ask first || ask retry; true"),
});
