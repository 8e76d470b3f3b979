/**
 * Determines before a restore whether an encrypted backup can be read. Pure. Proxmox Backup Server only; unmeasured.
 */

/**
 * Why a storage of this cluster cannot read an encrypted backup; null: no obstacle is known. A storage's key is in
 * /etc/pve, so either all nodes of a cluster have it or none.
 */
export function encryptionKeyProblem(
  encrypted: string | null,
  definition: { readonly storage: string; readonly encryptionKey: string | null },
): string | null {
  if (encrypted === null) return null;
  const { storage, encryptionKey } = definition;
  if (encryptionKey === null)
    return `the backup is encrypted, but storage ${storage} has no encryption key in this cluster`;
  const [made, held] = [normalizeFingerprint(encrypted), normalizeFingerprint(encryptionKey)];
  // `1` stands for a key with an unknown fingerprint; a short fingerprint is a prefix of the long one.
  const length = Math.min(made.length, held.length);
  return length < 8 || made.slice(0, length) === held.slice(0, length)
    ? null
    : `the backup is encrypted with key ${shortFingerprint(made)}, but storage ${storage} has key ${shortFingerprint(held)} in this cluster`;
}

function normalizeFingerprint(fingerprint: string): string {
  return fingerprint.replaceAll(':', '').toLowerCase();
}

function shortFingerprint(hex: string): string {
  return (hex.slice(0, 16).match(/../g) ?? []).join(':');
}
