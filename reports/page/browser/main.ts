/*
 * The script of every page. It starts the parts that the page has data for. Everything else on a page needs no script.
 */
import type { Timeline } from "../../explain/history/timeline.ts";
import { offerReplays } from "./replay/replay.ts";
import { showTimeline } from "./timeline/timeline.ts";
import { unpack } from "./unpack.ts";

async function startTimeline(packed: string): Promise<void> {
  try {
    const timeline: Timeline = await unpack(packed).json();
    showTimeline(timeline);
    document.documentElement.dataset["ready"] = "true";
  } catch (error) {
    const text = `This browser cannot draw the timeline: ${error}. The rest of the page is complete without it.`;
    document.getElementById("picked")?.replaceChildren(text);
  }
}

const simulator = document.getElementById("simulator")?.textContent;
if (simulator) offerReplays(simulator);
const timeline = document.getElementById("lanes-data")?.textContent;
if (timeline) void startTimeline(timeline);
