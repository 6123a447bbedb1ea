/*
 * Each writing command meets a kill at each of its file steps.
 */
import { describe } from "vitest";
import { testEveryStep } from "./every-step.ts";

describe("a kill at any file step loses nothing and leaves no incomplete result:", () => testEveryStep("a kill"));
