/*
 * The errors in the logs of a folder that its setting `allowError` declares harmless.
 */
import type { AllowedErrors } from "../drive/excuses/allowed-errors.ts";
import type { FolderSettings } from "./settings.ts";

export const allowedErrorsOf = ({ allowError }: Pick<FolderSettings, "allowError">): AllowedErrors => ({
  allows: (message) => allowError !== undefined && new RegExp(allowError).test(message),
  lineFor: (words) => `add '${words.replace(/[^\w :-]/g, ".")}' to the setting allowError`,
});
