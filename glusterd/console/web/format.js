// Formats numbers with units.

function scaled(value, base, units) {
  let unit = 0;
  for (; value >= base && unit + 1 < units.length; ++unit) value /= base;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))}${units[unit]}`;
}

export const bytes = (value) => scaled(value, 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB', ' PiB']);
export const byteRate = (value) => `${bytes(value)}/s`;
export const count = (value) => scaled(value, 1000, ['', 'k', 'M', 'G']);
export const latency = (seconds) => scaled(seconds * 1e6, 1000, [' µs', ' ms', ' s']);
export const duration = (seconds) => scaled(seconds, 60, [' s', ' min', ' h']);
export const clock = (seconds) => new Date(seconds * 1000).toLocaleTimeString();
export const dateAndTime = (seconds) =>
  new Date(seconds * 1000).toLocaleString(undefined, {dateStyle: 'medium', timeStyle: 'medium'});
export const period = (seconds) => seconds >= 86400 ? plural(Math.round(seconds / 86400), 'day') : duration(seconds);
export const plural = (number, noun) => `${number.toLocaleString()} ${noun}${number === 1 ? '' : 's'}`;
