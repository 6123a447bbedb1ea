/*
 * Lets a test about the other processor pass on both.
 */
import assert from "node:assert";
import { processor, processors } from "../../../../sim/linux/processor/current.ts";

/** The one that this computer does not have. */
export const otherProcessor = processors.find((it) => it !== processor) ?? assert.fail("there are two processors");
