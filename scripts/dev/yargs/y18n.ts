/**
 * Replaces yargs' translations in the bundle. yargs would read them at each start from `../locales`, where anyone may
 * have put files. ProxWarden is English-only, and yargs' phrases are already in English.
 */

import { format } from 'node:util';

/** The interface that yargs expects. */
// oxlint-disable-next-line import/no-default-export -- as yargs imports it
export default function y18n() {
  return {
    __: (phrase: string, ...values: readonly unknown[]): string => format(phrase, ...values),
    __n: (singular: string, many: string, count: number, ...values: readonly unknown[]): string =>
      format(count === 1 ? singular : many, ...values),
    getLocale: (): string => 'en',
    setLocale: (): void => undefined,
    updateLocale: (): void => undefined,
  };
}
