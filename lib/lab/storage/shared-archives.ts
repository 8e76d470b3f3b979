/** A storage that several labs have mounted: a NAS or backup server shared by independent clusters. */

import type { Archive } from './storage.ts';

/** Archives by the name of the storage behind them (`StorageSpec.export`). */
export type SharedArchives = Map<string, Archive[]>;

/** The same archive under this lab's name for the storage. Changes to it are visible to all labs. */
export function asSeen(archive: Archive, storage: string): Archive {
  if (archive.storage === storage) return archive;
  return {
    ...archive,
    storage,
    volid: `${storage}${archive.volid.slice(archive.storage.length)}`,
    get notes() {
      return archive.notes;
    },
    set notes(text) {
      archive.notes = text;
    },
    get protected() {
      return archive.protected;
    },
    set protected(on) {
      archive.protected = on;
    },
    get verification() {
      return archive.verification;
    },
    set verification(result) {
      archive.verification = result;
    },
    get chunk() {
      return archive.chunk;
    },
    set chunk(trouble) {
      archive.chunk = trouble;
    },
    get unfinished() {
      return archive.unfinished;
    },
    set unfinished(still) {
      archive.unfinished = still;
    },
  };
}
