/** Proxmox's calendar events, such as `21:00` or `mon..fri 8..17:0/15`, in the nodes' time zone. */

const WEEKDAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
const SHORTHANDS: Readonly<Record<string, string>> = {
  minutely: '*:*',
  hourly: '*:0',
  daily: '0:0',
  weekly: 'mon 0:0',
  monthly: '*-01 0:0',
  yearly: '01-01 0:0',
};

/** Formatters by time zone, cached because creating one is slow. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** A date whose UTC fields show the local time in that zone. */
export function localTime(at: number, zone = 'UTC'): Date {
  if (zone === 'UTC') return new Date(at);
  const format =
    formats.get(zone) ??
    new Intl.DateTimeFormat('sv', { timeZone: zone, dateStyle: 'short', timeStyle: 'medium' });
  formats.set(zone, format);
  return new Date(`${format.format(at).replace(' ', 'T')}Z`);
}

/** 0 is Monday. */
export function weekday(time: Date): number {
  return (time.getUTCDay() + 6) % 7;
}

/** Whether the schedule includes the minute of that local time. */
export function isScheduled(schedule: string, time: Date): boolean {
  const words = (SHORTHANDS[schedule] ?? schedule).toLowerCase().split(' ');
  const days = /^[a-z]/.test(words[0] ?? '') ? (words.shift() ?? '*') : '*';
  const date = words[0]?.includes('-') === true ? (words.shift() ?? '') : '*-*';
  const [day = '*', month = '*', year = '*'] = date.split('-').toReversed();
  const clock = words[0] ?? '0:0';
  const [hour = '*', minute = '*'] = clock.includes(':') ? clock.split(':') : ['*', clock];
  const numberedDays = days.replaceAll(/[a-z]+/g, (name) => String(WEEKDAYS.indexOf(name.slice(0, 3))));
  return (
    includes(minute, time.getUTCMinutes()) &&
    includes(hour, time.getUTCHours()) &&
    includes(numberedDays, weekday(time)) &&
    includes(day, time.getUTCDate()) &&
    includes(month, time.getUTCMonth() + 1) &&
    includes(year, time.getUTCFullYear())
  );
}

/** `list`: values, ranges (`8..17`) and repetitions (`0/5`), separated by commas. */
function includes(list: string, value: number): boolean {
  return list.split(',').some((item) => {
    const [range = '', step] = item.split('/');
    const [first = '', last] = range.split('..');
    const from = first === '*' ? 0 : Number(first);
    const to = Number(last ?? (first === '*' || step !== undefined ? Infinity : from));
    return value >= from && value <= to && (value - from) % Number(step ?? 1) === 0;
  });
}
