/** Finds the cron line with which an owner runs ProxWarden on the nodes without `install`. */

import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { SERVICE_DIRS } from '../../../../system/service-paths.ts';
import { trySyscall } from '../../../../util/errors.ts';
import { readRegularText } from '../../../../util/read-file.ts';

const LINE = / check-and-failover .*--state[ =]\/etc\/pve\/proxwarden\/?(\s|$)/;

/** The files of cron that contain no other job. */
export function manualCronFiles(): string[] {
  return (trySyscall(() => readdirSync(SERVICE_DIRS.cron)) ?? [])
    .filter((name) => /^[\w-]+$/.test(name))
    .map((name) => join(SERVICE_DIRS.cron, name))
    .filter((file) => {
      const jobs = trySyscall(() => readRegularText(file))?.match(/^[ \t]*[*\d@].*/gm);
      return jobs?.every((job) => LINE.test(job)) === true;
    });
}

/** cron ignores a name with a dot. Returns a message. */
export function disableCronFile(file: string): string {
  renameSync(file, `${file}.disabled`);
  return `renamed ${file} to ${file}.disabled, because the service replaces it`;
}
