/** The steps for archives that are copied between nodes. */

import assert from 'node:assert/strict';
import type { Stage } from './stage.ts';

export function setCopyLink({ lab }: Stage, how = ''): void {
  lab.storages.copyLink = how === 'broken' || how === 'stuck' ? how : 'well';
}

export function expectArchives({ lab }: Stage, count = '', vmid = '', storage = ''): void {
  const volids = lab.storages.archives
    .filter((archive) => archive.storage === storage && (vmid === '' || archive.vmid === Number(vmid)))
    .map(({ volid }) => volid);
  assert.equal(volids.length, Number(count), volids.join(', '));
}

export function expectPartialFile({ lab }: Stage, word = '', storage = '', node = ''): void {
  assert.equal(lab.storages.partialBytes(storage, node) > 0, word === 'a');
}
