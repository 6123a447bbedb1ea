/*
 * Follows the README on this Node. It needs an npm registry. `.ci/run` runs it.
 */
import { describeFirstSteps, packCheckout } from "./first-steps.ts";

describeFirstSteps(packCheckout());
