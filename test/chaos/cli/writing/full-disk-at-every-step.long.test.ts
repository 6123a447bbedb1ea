/*
 * Each writing command meets a full disk at each of its file steps.
 */
import { describe } from "vitest";
import { testEveryStep } from "./every-step.ts";

describe("a full disk at any file step loses nothing and leaves no incomplete result:", () =>
  testEveryStep("a full disk"));
