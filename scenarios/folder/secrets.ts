/*
 * Hides secrets in the results of a folder, because reports end up in CI, and the text of a cause in a repository.
 */

/** Replaces each secret in a text by ***. */
export type Mask = (text: string) => string;
/** A variable. Several sources can give one name different values. */
export type NamedValue = readonly [name: string, value: string];

/** Whether a variable of this name usually has a secret. */
export const isSecretName = (name: string): boolean =>
  /(?:PASS(?:W(?:OR)?D|PHRASE)?|_PWD?|SECRET|TOKEN|(?:_|API)KEY)(?:_?\d+)?$|SECRET_KEY/i.test(name);

/** A value such as "postgres" or "3600" also occurs in ordinary messages, on which verdicts depend. */
const isDistinct = (value: string): boolean => value.length >= 6 && !/^(?:[A-Z]?[a-z]{1,11}|\d{1,9})$/.test(value);
const plainLengthMin = 8;
const passwordInUrl = /(?<=:\/\/[^\s/:@]*:)[^\s/@]+(?=@)/g;

const declaredIn = ([name, value]: NamedValue): string[] => [
  ...(isSecretName(name) ? [value] : []),
  ...(value.match(passwordInUrl) ?? []),
];

/** As in DB_PASSWORD_TEST. A variable such as TOKEN_URL or TLS_KEY_FILE only says where a secret is. */
const qualifiedIn = ([name, value]: NamedValue): string[] =>
  [...name.matchAll(/_/g)].some(({ index }) => isSecretName(name.slice(0, index))) &&
  !/^(?:\w+:\/|\.{0,2})\//.test(value)
    ? [value]
    : [];

/** The words that look generated, such as the key in the URL of a webhook. */
const tokensIn = ([, value]: NamedValue): string[] =>
  (value.match(/[\w+-]+/g) ?? []).filter((word) =>
    word.match(/[a-z\d]{11,}/gi)?.some((run) => /\d/.test(run) && /[a-z]/i.test(run)),
  );

/** Where a folder can have secrets. */
export interface SecretSources {
  /** Those of its commands and containers. */
  readonly variables: readonly NamedValue[];
  /** The lines of the project's files .env. Users keep real secrets there, so more of their values count. */
  readonly ofFiles: readonly NamedValue[];
  /** The names of its services and images, and its command lines. */
  readonly publicTexts: readonly string[];
}

/** The values that no result may show. */
export function secretsOf({ variables, ofFiles, publicTexts }: SecretSources): string[] {
  const all = [...variables, ...ofFiles];
  const others = all.flatMap(([name, value]) => [name, isSecretName(name) ? "" : value.replace(passwordInUrl, "")]);
  const known = [...publicTexts, ...others].join("\n").toLowerCase();
  const isPrivate = (word: string): boolean => word.length >= plainLengthMin && !known.includes(word.toLowerCase());
  return [
    ...new Set([
      ...all.flatMap(declaredIn).filter(isDistinct),
      ...ofFiles.flatMap(declaredIn).filter(isPrivate),
      ...ofFiles.flatMap(qualifiedIn).filter(isDistinct),
      ...ofFiles.flatMap(tokensIn),
    ]),
  ];
}

/** As JSON, a URL, a form and a log of single lines have it. */
function formsOf(secret: string): string[] {
  const inUrl = encodeURIComponent(secret.replace(/\p{Cs}/gu, ""));
  const inForm = inUrl.replace(/[!'()*]/g, (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`);
  const decoded = secret.replace(/%([2-7][\da-f])/gi, (_, code) => String.fromCharCode(Number.parseInt(code, 16)));
  const parts = [decoded, ...secret.split("\n").map((line) => line.trim())].filter(isDistinct);
  return [secret, JSON.stringify(secret).slice(1, -1), inUrl, inForm, inForm.replaceAll("%20", "+"), ...parts];
}

const headerName = /authorization|cookie/i;
/** What programs print between the name and the value, as in `'Cookie': ['` or `Cookie:[`. */
const gap = String.raw`(?:\\?["'],|\\?["']? ?(?::|=>?)) ?\[? ?(?:b?\\?["'])?`;
const pair = String.raw`[\w.%-]+=(?:\\?"[^\s"\\]+\\?"|[^\s;,"'\\\]}=][^\s;,"'\\\]}]*)`;
const credentials = String.raw`(?:bearer|basic) [\w+/.~=|:%-]+|(?:[\w-]+ )?(?:${pair}(?:, ?${pair})*|(?![\d.]+\b)(?=[\w+/.~=-]{0,200}\d)[\w+/.~=-]{8,})`;
/**
 * The first group of each stays. Outside a message, the value must look like that of a header, so that an error such as
 * "invalid cookie: timeout" keeps its words.
 */
const headers = [
  /(\r\n(?:(?:proxy-)?authorization|(?:set-)?cookie): ?)[^\r\n]+/gi,
  /(\bauthorization["']?: ?b?["'])[^"'\n]+/gi,
  new RegExp(`((?:\\b|http_|\\\\n)authorization${gap})(?:${credentials})`, "gi"),
  new RegExp(`((?:\\b|http_|\\\\n)cookie${gap})${pair}(?:; ?${pair})*`, "gi"),
];

/** Hides these values, and the headers `Authorization` and `Cookie`. */
export function maskOf(secrets: readonly string[] = []): Mask {
  const forms = [...new Set(secrets.flatMap(formsOf))].sort((a, b) => b.length - a.length);
  return (text) => {
    const rest = headerName.test(text) ? headers.reduce((it, header) => it.replace(header, "$1***"), text) : text;
    return forms.reduce((it, form) => it.replaceAll(form, "***"), rest);
  };
}

/** Faultline reads these fields again, for example to replay a run. No program's words enter them. */
const exactFields = [
  ...["plan", "target", "tested", "digest", "projectFiles", "sources"],
  ...["type", "kind", "phase", "rule", "verdict", "fault"],
];

/**
 * Masks each text in a result, so that a new field needs no care.
 *
 * @param names those of the machines and the commands. Steps refer to them, so they stay even if a password equals one
 */
export function withMask<Value>(result: Value, mask: Mask, names: readonly string[]): Value {
  // Some tables have sentences as their keys.
  const ofEntry = ([key, value]: [unknown, unknown]): [unknown, unknown] => [
    typeof key === "string" && key.includes(" ") ? mask(key) : key,
    typeof key === "string" && exactFields.includes(key) ? value : masked(value),
  ];
  const masked = (value: unknown): unknown => {
    if (typeof value === "string") return names.includes(value) ? value : mask(value);
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
    if (Array.isArray(value)) return value.map(masked);
    if (value instanceof Set) return new Set([...value].map(masked));
    if (value instanceof Map) return new Map([...value].map(ofEntry));
    return Object.fromEntries(Object.entries(value).map(ofEntry));
  };
  return masked(result) as Value;
}
