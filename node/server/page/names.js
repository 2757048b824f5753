// File names. They are bytes, and two that differ must look different.

/** @typedef {{path: string, path_hex?: string}} Named `path_hex` has a name that is not UTF-8. */
/** @typedef {Named & {folder: string}} Place */

const UTF8_CHARACTER = /%[0-7].|%[cd].%[89ab].|%e.(?:%[89ab].){2}|%f.(?:%[89ab].){3}|%../g;
// Spaces that are easily overlooked, the escape character, and all that is invisible.
const UNCLEAR = /(?<=^|[/ ]) | (?=$|\/)|\\|(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/gu;
const COMBINING = /[\p{M}\u1100-\u11ff]/u;
const BAD_BYTE = 0xdc00;  // added to a byte, this gives a code point that no valid text has

/**
 * Returns the name's bytes with percent signs, for an address.
 * @param {Named} file
 */
const encodedName = ({path, path_hex}) =>
  (path_hex ? path_hex.replace(/../g, "%$&") : encodeURIComponent(path));

/** @param {string} encoded One character or one stray byte, with percent signs. */
function decodeCharacter(encoded) {
  try {
    return decodeURIComponent(encoded);
  } catch {
    return encoded.replace(/%(..)/g, (_, hex) => String.fromCharCode(BAD_BYTE + parseInt(hex, 16)));
  }
}

/** @param {string} character */
function escapeCharacter(character) {
  if (character === "\\") return "\\\\";
  const code = character.codePointAt(0) ?? 0;
  const isByte = code < 0x80 || (code >= BAD_BYTE && code <= BAD_BYTE + 0xff);
  return isByte ? `\\x${(code & 0xff).toString(16).padStart(2, "0")}` : `\\u{${code.toString(16)}}`;
}

/**
 * Returns the path for display.
 * @param {Named} file
 */
function nameOf(file) {
  const name =
    file.path_hex ? encodedName(file).replace(UTF8_CHARACTER, decodeCharacter) : file.path;
  const escaped = name.replace(UNCLEAR, escapeCharacter);
  if (name === name.normalize()) return escaped;
  // "é" can also be written as "e" and an accent, as macOS does, and is then another name.
  return escaped.replace(/[^ -~]/gu, (each) =>
    (COMBINING.test(each) || each !== each.normalize() ? escapeCharacter(each) : each));
}

/** @param {Place} place */
const placeName = (place) => `${place.folder}/${nameOf(place)}`;

/**
 * Returns the fields by which a request names exactly this file. Without "./", the node could take
 * the first directory for the name of a folder.
 * @param {Place} place
 * @returns {Place}
 */
const exactPlace = ({folder, path, path_hex}) =>
  ({folder, path: `./${path}`, path_hex: path_hex && `2e2f${path_hex}`});

const MAX_READINGS = 16;  // the node takes no more

/**
 * Undoes the escapes of a URL, of an access log, and of nameOf().
 * @param {string} text
 */
const unescaped = (text) =>
  text.replaceAll("\\x", "%").replace(/(%[0-9a-f]{2})+/gi, decodeCharacter)
    .replace(/\\u\{([0-9a-f]{1,5})\}/g, (_, hex) => String.fromCodePoint(parseInt(hex, 16)));

/**
 * Returns what a pasted path may stand for. The text itself comes first.
 * @param {string} text
 */
function readingsOfPasted(text) {
  /** @type {((each: string) => string)[]} */
  const steps = [
    (each) => each.replace(/(\.\w+)([?#]| HTTP\/).*/s, "$1"),
    unescaped,
    (each) => each.replaceAll("\\", "/"),
    (each) => each.split("/").map((name) => name.replace(/^[\s"']+|[\s"']+$/g, "")).join("/"),
    (each) => each.replaceAll("+", " "),
  ];
  const readings = steps.reduce((all, step) => [...new Set([...all, ...all.map(step)])], [text]);
  return readings.filter((each) => each && !/\p{Surrogate}/u.test(each)).slice(0, MAX_READINGS);
}

/**
 * The way through upper case also joins "ß" with "ss", and the two forms of sigma.
 * @param {string} character
 */
const foldedCharacter = (character) =>
  character.normalize("NFKD").toLowerCase().toUpperCase().toLowerCase();

/**
 * Each character outside ASCII that folding changes, with its result. Made by the first search.
 * @type {string[][] | undefined}
 */
let allFolds;

/**
 * Returns the fields of a request that searches for this text, in any case and Unicode form. The
 * node has no Unicode tables, so it gets the part of the browser's tables that the text needs.
 * @param {string} text
 */
function searchTerms(text) {
  if (!text) return {};
  allFolds ??= Array.from({length: 0x30000}, (_, code) => String.fromCodePoint(code)).slice(0x80)
    .map((each) => [each, foldedCharacter(each)]).filter(([each, fold]) => each !== fold);
  /** @type {Reply} */
  const home = latestStatus.folders.find((/** @type {Reply} */ {path}) =>
    `${text}/`.startsWith(`${path}/`));
  const readings = readingsOfPasted(home ? `/${home.name}${text.slice(home.path.length)}` : text);
  const wanted = [...readings.join("\n")].map(foldedCharacter).join("");
  const folds = allFolds.filter(([, fold]) => wanted.includes(fold)).map((pair) => pair.join(""));
  return {readings, folds};
}
