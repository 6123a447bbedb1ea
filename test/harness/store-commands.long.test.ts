/*
 * The stores of both tables, through the real commands.
 */
import { testInEachWay } from "./each-way.ts";

testInEachWay(({ kind }) => kind === "store");
