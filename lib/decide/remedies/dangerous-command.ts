/** Recognizes the commands that only a remedy may advise. A text may still mention one, as for planned work. Pure. */

export function isDangerousCommand(command: string): boolean {
  return /^(proxwarden (fence (confirm|off|disarm)|failover --node)|pvecm expected)\b/.test(command);
}
