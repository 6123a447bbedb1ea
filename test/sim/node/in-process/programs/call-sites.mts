// The compiler removes the type, so the call has another line in the compiled code.
import { getCallSites } from "node:util";

interface Site {
  readonly scriptName: string;
  readonly lineNumber: number;
}

const [site]: readonly Site[] = getCallSites(1);
console.log(site?.scriptName === import.meta.url, site?.lineNumber);
