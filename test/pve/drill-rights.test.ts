import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainResponse } from '../../lib/pve/http/messages.ts';

/** The answers in recording 23 and in Proxmox's source to a token that may not make test copies. */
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
  return `${message} ${hint ?? ''}`;
}

test('a token that may make no test copies gets the command that lets it, and no more', () => {
  const line = /`proxwarden init --rights` gives it what it needs for copies/;
  assert.match(said("Permission check failed (pool 'proxwarden-drill' does not exist)"), line);
  assert.match(said('Permission check failed (/vms/999000101, VM.Config.Network)'), line);
  assert.match(said('Permission check failed (/vms/999000101, VM.GuestAgent.Unrestricted)'), line);
  // For any other right, and any other container, the message is as before.
  assert.doesNotMatch(said('Permission check failed (/vms/999000101, VM.Allocate)'), line);
  assert.doesNotMatch(said('Permission check failed (/vms/101, VM.Config.Network)'), line);
});
