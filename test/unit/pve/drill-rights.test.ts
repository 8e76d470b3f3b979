import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainResponse } from '../../../lib/pve/http/messages.ts';
import { textOf } from '../../../lib/util/advice.ts';

/** The errors, from recording 23 and Proxmox's source, for a token without the privileges for test restores. */
function said(raw: string): string {
  const { message, hint } = explainResponse({
    cluster: 'home',
    endpoint: 'https://pve1:8006',
    who: 'proxwarden@pve!cli',
    what: 'restore of CT 999000101 on pve2',
    status: 403,
    raw,
    node: 'pve2',
  });
  return `${message} ${textOf(hint ?? '')}`;
}

test('only a token that lacks the privileges for test restores gets the command that grants them', () => {
  const line = /`proxwarden init --rights` to grant the privileges for test restores/;
  assert.match(said("Permission check failed (pool 'proxwarden-drill' does not exist)"), line);
  assert.match(said('Permission check failed (/vms/999000101, VM.Config.Network)'), line);
  assert.match(said('Permission check failed (/vms/999000101, VM.GuestAgent.Unrestricted)'), line);
  // Other privileges and other guests get the general message.
  assert.doesNotMatch(said('Permission check failed (/vms/999000101, VM.Allocate)'), line);
  assert.doesNotMatch(said('Permission check failed (/vms/101, VM.Config.Network)'), line);
});
