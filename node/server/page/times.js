// Times. The node sends and takes UTC, and the page shows and takes the browser's time zone.

/** @typedef {string | number} Time ISO 8601, or milliseconds since 1970. */

const zoneName = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/**
 * Returns the time as a field of the type datetime-local has it.
 * @param {number} ms
 */
const fieldTime = (ms) =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60000).toISOString().slice(0, 19);

/**
 * Returns the times that a field's value can mean: two in the hour that is repeated when daylight
 * saving time ends, and otherwise one.
 * @param {string} value
 */
function readingsOf(value) {
  const first = new Date(value).getTime();
  const [before, after] = [first, first + 86400000].map((ms) => new Date(ms).getTimezoneOffset());
  const second = first + (after - before) * 60000;
  return second > first && fieldTime(second) === fieldTime(first) ? [first, second] : [first];
}

/**
 * Returns such as "UTC+05:30".
 * @param {Time} time
 */
function offsetName(time) {
  const minutes = -new Date(time).getTimezoneOffset();
  const clock = new Date(Math.abs(minutes) * 60000).toISOString().slice(11, 16);
  return minutes === 0 ? "UTC" : `UTC${minutes < 0 ? "-" : "+"}${clock}`;
}

/**
 * Returns the date, the time and the zone.
 * @param {Time} time
 */
const exactMoment = (time) =>
  `${new Date(time).toLocaleString("en-GB", {dateStyle: "medium", timeStyle: "medium"})} ` +
  offsetName(time);

/**
 * Leaves out today's date, and the zone unless the time occurs twice.
 * @param {Time} time
 */
function moment(time) {
  const date = new Date(time);
  if (Number.isFinite(date.getTime()) && readingsOf(fieldTime(date.getTime())).length > 1)
    return exactMoment(time);
  const dateStyle = date.toDateString() === new Date().toDateString() ? undefined : "medium";
  return date.toLocaleString("en-GB", {dateStyle, timeStyle: "medium"});
}

/** @param {Time} time */
const clockMinute = (time) => new Date(time).toLocaleTimeString("en-GB", {timeStyle: "short"});
