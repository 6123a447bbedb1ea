/*
 * Folders for the tests of histories and of checks that cannot fail, in both worlds.
 */
import { folderWith } from "./scripts.ts";

const note = `note() { echo '{"process":0,"type":"'$1'","f":"'$2'","value":'$3'}' >>/notes/history.jsonl; }`;

/** A set with one file for each element. It is durable with SYNC=sync. */
export const setOfFiles = (): string =>
  folderWith({
    first_add: `${note}; note invoke add 1; : >1; note ok add 1`,
    singleton_driver_add: `${note}; note invoke add 2; : >2; \${SYNC:-:} .; note ok add 2`,
    eventually_read: `${note}; note invoke read null; \${SYNC:-:} .; for n in 1 2; do [ -e $n ] && all=$all,$n; done; note ok read "[\${all#,}]"`,
  });

/** A service stores one order, unless REFUSES is set. The check looks for each confirmed order. */
export const orderService = (files: Readonly<Record<string, string>> = {}): string =>
  folderWith({
    ".env": "startMs=1000",
    Procfile: 'db: exec "$TEST_DIR/helper_db"',
    helper_db: `echo * >/notes/stored; [ -e /notes/asked ] && exec sleep 9999
      until [ -e /notes/asked ]; do sleep 1; done
      : >log; [ "$REFUSES" ] || { : >order; sync .; echo * >/notes/stored; : >/notes/confirmed; }; exec sleep 9999`,
    singleton_driver_order: ": >/notes/asked; sleep 2",
    eventually_kept: "[ ! -e /notes/confirmed ] || grep -q order /notes/stored",
    ...files,
  });

/** Its only check is a history, which gets a last read if READS is set. */
export const recordedOrderService = (): string =>
  orderService({
    singleton_driver_order: `${note}; note invoke add 1; : >/notes/asked; sleep 2; note ok add 1; note invoke read null; note ok read [1]`,
    eventually_kept: `${note}; [ "$READS" ] || exit 0; note invoke read null; note ok read "[$(grep -q order /notes/stored && echo 1)]"`,
  });
