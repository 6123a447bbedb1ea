/*
 * Follows the guide for vitest and the pipeline of `init --ci` on this Node. It needs an npm registry.
 */
import { packCheckout } from "./first-steps.ts";
import { describeLaterSteps } from "./later-steps.ts";

describeLaterSteps(packCheckout());
