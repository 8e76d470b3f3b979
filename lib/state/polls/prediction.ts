/** prediction.json: the result of the last `doctor` or `audit`, which `status` shows until the next daily check. */

import { join } from 'node:path';
import { Prediction } from '../../model/state/prediction.ts';
import { readCacheFile, writeCacheFile } from '../../util/cache-file.ts';

export function readPrediction(local: string): Prediction | null {
  return Prediction.safeParse(readCacheFile(join(local, 'prediction.json'))).data ?? null;
}

export function writePrediction(local: string, prediction: Prediction): void {
  writeCacheFile(join(local, 'prediction.json'), prediction);
}
