/*
 * Gives all spellings of a number, character, instant or UUID one text. As in Clojure, integers and ratios, floating-point
 * numbers and decimals are three categories: 1 equals 1N, 0x1 and 2/2, but neither 1.0 nor 1M.
 *
 * Source: the reference of Clojure's reader.
 */

/** Returns a keyword or symbol as it is. */
export function canonicalAtom(token: string): string {
  if (token.startsWith("\\")) return canonicalCharacter(token);
  const [, sign, unsigned] = /^([+-]?)(\d.*)$/.exec(token) ?? [];
  const text = unsigned === undefined ? undefined : canonicalNumber(unsigned);
  if (text === undefined) return token;
  return sign === "-" && !/^0(?:\.0|M)?$/.test(text) ? `-${text}` : text;
}

/** A longer ratio or radix number keeps its spelling, because its arithmetic takes quadratic time. */
const digitsMax = 1_000;

function canonicalNumber(text: string): string | undefined {
  if (/^(?:0|[1-9]\d*)N?$/.test(text)) return text.replace("N", "");
  if (text.length > digitsMax) return undefined;
  if (/^0[xX][\da-fA-F]+N?$/.test(text)) return String(BigInt(text.replace("N", "")));
  if (/^0[0-7]+N?$/.test(text)) return String(BigInt(`0o${text.replace("N", "")}`));
  const [, radix, digits] = /^([1-9]\d?)[rR]([\da-zA-Z]+)$/.exec(text) ?? [];
  if (radix !== undefined && digits !== undefined) {
    return String([...digits].reduce((sum, digit) => sum * BigInt(radix) + BigInt(Number.parseInt(digit, 36)), 0n));
  }
  const [, above, below] = /^(\d+)\/(0*[1-9]\d*)$/.exec(text) ?? [];
  if (above !== undefined && below !== undefined) return canonicalRatio(BigInt(above), BigInt(below));
  const [, whole, fraction = "", exponent = "0", mark] = /^(\d+)(?:\.(\d*))?(?:[eE]([+-]?\d+))?(M?)$/.exec(text) ?? [];
  if (whole === undefined) return undefined;
  if (mark === "M") return canonicalDecimal(whole + fraction, Number(exponent) - fraction.length);
  const float = String(Number(text));
  return /^\d+$/.test(float) ? `${float}.0` : float;
}

function canonicalRatio(above: bigint, below: bigint): string {
  let [divisor, rest] = [above, below];
  while (rest !== 0n) [divisor, rest] = [rest, divisor % rest];
  return below === divisor ? String(above / divisor) : `${above / divisor}/${below / divisor}`;
}

/** The decimal is `digits` × 10^`exponent`. */
function canonicalDecimal(digits: string, exponent: number): string {
  const trimmed = digits.replace(/0+$/, "");
  if (trimmed === "") return "0M";
  const scale = exponent + digits.length - trimmed.length;
  return `${BigInt(trimmed)}${scale === 0 ? "" : `e${scale}`}M`;
}

const characterNames = new Map([
  ["newline", "\n"],
  ["space", " "],
  ["tab", "\t"],
  ["return", "\r"],
  ["formfeed", "\f"],
  ["backspace", "\b"],
]);

function canonicalCharacter(token: string): string {
  const name = token.slice(1);
  const radix = /^u[\da-fA-F]{4}$/.test(name) ? 16 : /^o[0-7]{1,3}$/.test(name) ? 8 : undefined;
  const character = radix === undefined ? name : String.fromCharCode(Number.parseInt(name.slice(1), radix));
  return `\\${[...characterNames].find(([, named]) => named === character)?.[0] ?? character}`;
}

const escapes = new Map([...characterNames.values()].map((character) => [JSON.stringify(character)[2], character]));

/** Replaces the escapes in the characters of a string. */
export function unescaped(text: string): string {
  return text.replace(/\\(?:u([\da-fA-F]{4})|([0-7]{1,3})|([\s\S]))/g, (_all, hex, octal, letter: string) => {
    if (hex === undefined && octal === undefined) return escapes.get(letter) ?? letter;
    return String.fromCharCode(Number.parseInt(hex ?? octal, hex === undefined ? 8 : 16));
  });
}

const instant =
  /^(\d{4})(?:-(\d\d)(?:-(\d\d)(?:T(\d\d)(?::(\d\d)(?::(\d\d)(?:\.(\d+))?)?)?)?)?)?(?:Z|([+-])(\d\d):(\d\d))?$/;

/** Returns the text of `#inst` as seconds since 1970, that of `#uuid` in lower case, and any other as it is. */
export function canonicalTagged(tag: string, text: string): string {
  if (tag === "#uuid") return text.toLowerCase();
  const found = tag === "#inst" ? instant.exec(text) : null;
  if (found === null) return text;
  const part = (group: number, absent = 0): number => Number(found[group] ?? absent);
  // A year that begins in March has its leap day at the end.
  const year = part(1) - (part(2, 1) <= 2 ? 1 : 0);
  const leapDays = Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400);
  const days = 365 * year + leapDays + Math.floor((153 * ((part(2, 1) + 9) % 12) + 2) / 5) + part(3, 1) - 719_469;
  const offsetMinutes = (found[8] === "-" ? -1 : 1) * (60 * part(9) + part(10));
  const seconds = ((days * 24 + part(4)) * 60 + part(5) - offsetMinutes) * 60 + part(6);
  return `${seconds}.${(found[7] ?? "").padEnd(9, "0").slice(0, 9)} s after 1970`;
}
