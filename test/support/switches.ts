/** The environment variables that steer tests. test/README.md explains them. */

const text = (name: string): string | undefined => (process.env[name] === '' ? undefined : process.env[name]);
const isOn = (name: string): boolean => (text(name) ?? '0') !== '0';

export const SEED = text('SEED');
export const SEED_PATH = text('SEED_PATH');
export const RUNS = text('RUNS');
export const ONLY = text('ONLY');
export const PART = text('PART');
export const STALE = isOn('STALE');
export const SOAK = isOn('SOAK');
export const SHOW = isOn('SHOW');
export const SHOW_LOG = SHOW && text('SHOW') !== 'messages';
export const LOG_LINES = Number(text('LOG_LINES') ?? 80);
export const SHRINK = text('SHRINK') !== '0';
export const RECORD = isOn('RECORD');
export const REAL_HOME = isOn('REAL_HOME');
export const GUESTS = text('GUESTS');
export const REPORT_DIR = text('REPORT_DIR');
export const PROXWARDEN_BIN = text('PROXWARDEN_BIN');
export const PROXWARDEN_TEST_NODES = text('PROXWARDEN_TEST_NODES');
