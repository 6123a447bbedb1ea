/*
 * A sole node whose shell prints a state before the server starts. It saves no term, so each start shows a lower one.
 */
import { setting, store } from "faultline";
import { partsOf } from "../../../worlds/languages/store.mjs";

const isLeader = setting("isLeader", ["true", "1"]);
const state = `{"id":1,"term":%s,"vote":1,"isLeader":${isLeader},"commit":1,"lastIndex":1,"terms":[[1,1]]}`;
const script = `term=2; [ -e /data/records ] && term=1; printf 'faultline-raft ${state}\\n' $term; exec "$@"`;
const server = ["/usr/bin/python3", "-S", `${import.meta.dirname}/../../../worlds/languages/server.py`];
const cell = { place: "main", moment: "never", mistake: "none", log: "console" };

export default store({ ...partsOf(["sh", "-c", script, "sh", ...server], cell), promises: ["raft"] });
