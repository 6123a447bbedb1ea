/*
 * The elements of the page that the script fills or listens to. `run-sections.ts` writes them.
 */
import { elementOf } from "../dom.ts";

export const findElements = () => ({
  overview: elementOf("overview", HTMLCanvasElement),
  axis: elementOf("axis", HTMLCanvasElement),
  lanes: elementOf("lanes", HTMLCanvasElement),
  /** Details of the item below the pointer. */
  tip: elementOf("tip", HTMLElement),
  /** Details of the selected item. */
  picked: elementOf("picked", HTMLElement),
  search: elementOf("search", HTMLInputElement),
  searchCount: elementOf("search-count", HTMLElement),
  onlyEvidence: elementOf("only-evidence", HTMLInputElement),
  zoomIn: elementOf("zoom-in", HTMLButtonElement),
  zoomOut: elementOf("zoom-out", HTMLButtonElement),
  zoomAll: elementOf("zoom-all", HTMLButtonElement),
  /** Heading of the timeline. */
  time: elementOf("time", HTMLElement),
});
export type Elements = ReturnType<typeof findElements>;
