/*
 * The simulated subjects and the programs of both tables, through the real commands.
 */
import { testInEachWay } from "./each-way.ts";

testInEachWay(({ kind }) => kind !== "store");
